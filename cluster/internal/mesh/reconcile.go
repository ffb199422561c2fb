// Package mesh links this node with the others: with those that discovery names, and with
// those that they know. It says of each whether it is linked, and why not.
package mesh

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"sync/atomic"
	"time"

	"github.com/fjord-media/fjord/internal/base/run"
)

// Options of a Reconciler. All but the booleans are required.
type Options struct {
	Self    string // the own name
	Targets *Targets
	Links   *Links
	// Dial makes a link; Neighbours asks a linked node which nodes it knows.
	Dial       func(ctx context.Context, name string) error
	Neighbours func(ctx context.Context, name string) (Neighbours, error)
	// Beside lists the nodes that are registered with the EPMD on a node's host.
	Beside func(ctx context.Context, name string) ([]string, error)
	// Post sends a message to the Reconciler itself, Run starts a task.
	Post   func(msg any)
	Run    func(name string, fn func(ctx context.Context) error) bool
	Random func() float64
	// Status is where snapshots are published.
	Status *atomic.Pointer[[]PeerStatus]
	// Explored gets, after each step, whether every known node has either connected or been found
	// absent, and from how many strategies those nodes came. It may be nil.
	Explored func(all bool, strategies int)

	// HiddenFromBEAM says that connections to BEAM nodes are hidden because this node is. It
	// asks those nodes for their neighbours all the same.
	HiddenFromBEAM bool
	// NoConnectAll says that a lost node is dialled only if a strategy lists it or it is a
	// media server.
	NoConnectAll bool
}

// Reconciler makes links to what is wanted and not linked: the targets of all
// strategies, and the nodes that linked nodes know. It never ends a link.
//
// It is one actor's state: Handle is called for one message at a time. Dials
// and visits run elsewhere and come back as messages.
type Reconciler struct {
	options Options
	log     linkLog

	peers map[string]*peer
	dials map[string]pace // those under way
	count [2]int          // of dials, by pace
	timer *time.Timer
	rest  time.Time // no step before

	departed map[string]time.Time // by node: reports that were requested earlier are stale
}

// pace is that of a dial.
type pace int

const (
	quick pace = iota // so far
	slow              // it has heard nothing for slowAfter
)

// stepShare is the part of the time that steps may take: one looks at all peers,
// and a thousand names can fail at once.
const stepShare = 20

// Messages of the owner.
type (
	// Wake says that targets have changed, or that a time has come.
	Wake struct{}
	// LinkUp says that a node is linked.
	LinkUp struct{ Node string }
	// LinkDown says that a node is not linked any more.
	LinkDown struct {
		Node   string
		Reason error
		Server bool // it was a media server
		Left   bool // it had said that it would leave
		// ForGood says that it has left, and that its disk will not return.
		ForGood bool
		// Application says that it was known not to be a media server.
		Application bool
	}
	// Forget says that a node which is not linked will not be back.
	Forget struct{ Node string }
)

// Messages of the Reconciler's own tasks.
type (
	waits   struct{ node string } // a dial has heard nothing for slowAfter
	dialled struct {
		node   string
		err    error
		beside []string // Reason.Registered
	}
	neighbours struct {
		node  string
		asked time.Time
		found Neighbours
		err   error
	}
)

// New makes a Reconciler. Start begins its work.
func New(o Options) *Reconciler {
	return &Reconciler{options: o, log: o.Links.log, departed: map[string]time.Time{}}
}

// Start takes over the targets of a predecessor.
func (r *Reconciler) Start() {
	r.peers, r.dials, r.count = map[string]*peer{}, map[string]pace{}, [2]int{}
	for name := range r.options.Links.All() {
		r.linkUp(name, time.Now())
	}
	r.reconcile(time.Now())
}

// Stop ends the timer; tasks end with their group.
func (r *Reconciler) Stop() {
	if r.timer != nil {
		r.timer.Stop()
	}
}

// Handle takes a message: one of this package, as it was given to Post or as the owner sends it.
func (r *Reconciler) Handle(msg any) {
	now := time.Now()
	switch m := msg.(type) {
	case Wake:
	case LinkUp:
		r.linkUp(m.Node, now)
	case LinkDown:
		r.linkDown(m, now)
	case Forget:
		if p := r.peers[m.Node]; p != nil {
			p.dismissed = p.State != Up
		}
	case waits:
		if p, ok := r.dials[m.node]; ok && p == quick && r.count[slow] < slowMax {
			r.dials[m.node] = slow
			r.count[quick]--
			r.count[slow]++
		}
	case dialled:
		r.dialled(m, now)
	case neighbours:
		r.neighboursKnown(m, now)
	}
	if now.Before(r.rest) {
		r.wakeAt(r.rest, now)
		return
	}
	r.reconcile(now)
	end := time.Now()
	r.rest = end.Add(stepShare * end.Sub(now))
}

func (r *Reconciler) peer(name string, now time.Time) *peer {
	p := r.peers[name]
	if p == nil {
		p = &peer{Node: name, Since: now, lastSeen: now}
		r.peers[name] = p
	}
	return p
}

func (r *Reconciler) linkUp(name string, now time.Time) {
	l, ok := r.options.Links.Find(name)
	if !ok {
		return // it has gone again; linkDown follows
	}
	p := r.peer(name, now)
	if !p.met || p.replaced {
		r.replaceStopped(name)
	}

	p.set(Up, now)
	r.endSubstitution(p)
	p.Dialled, p.Hidden = l.Dialled, l.Hidden
	p.visited = !l.Hidden || r.options.HiddenFromBEAM && !l.PeerHidden
	p.Attempts, p.early, p.Reason, p.Next = 0, 0, Reason{}, time.Time{}
	p.Left, p.dismissed, p.gone, p.answeredBy = false, false, false, ""
	p.lastSeen, p.met, p.replaced = now, true, false
	p.nextAsk, p.newLink = now, p.asking
}

// replaceStopped takes a newcomer for the node that stopped last. That applies only to the nodes of DNS, which
// are named after their addresses, so that a container returns with its disk under another name.
func (r *Reconciler) replaceStopped(newcomer string) {
	if !r.options.Targets.covers(newcomer) {
		return
	}

	var last *peer
	for _, p := range r.peers {
		isCandidate := p.stopped() && !p.replaced && r.options.Targets.covers(p.Node)
		if isCandidate && (last == nil || p.Since.After(last.Since)) {
			last = p
		}
	}
	if last != nil {
		last.replaced = true
	}
}

func (r *Reconciler) linkDown(m LinkDown, now time.Time) {
	if _, again := r.options.Links.Find(m.Node); again {
		return
	}
	p := r.peer(m.Node, now)
	p.set(Down, now)
	p.Reason = reasonOf(m.Reason)
	p.server, p.Left, p.forGood = m.Server, m.Left, m.ForGood
	p.guest = !m.Server && (m.Application || r.options.NoConnectAll)
	if p.guest {
		r.depart(p, now)
	}
	p.Attempts, p.early = 0, 0
	p.lastSeen = now
	p.Next = now.Add(backoffMin + time.Duration(r.options.Random()*float64(backoffMin)/2))
	for _, other := range r.peers {
		other.report(m.Node, false)
	}
	r.ownerLost(m.Node, now)
}

func (r *Reconciler) dialled(m dialled, now time.Time) {
	name, err := m.node, m.err
	if p, ok := r.dials[name]; ok { // else it is one of a predecessor
		r.count[p]--
		delete(r.dials, name)
	}
	p := r.peers[name]
	if p == nil || p.State != Dialling {
		return // the link came up, and the event was faster
	}
	if err == nil {
		// The event of the link is on its way, or it has come and gone.
		p.set(Down, now)
		p.Next = now.Add(backoff(1, 0))
		r.linkUp(name, now)
		return
	}
	if r.otherName(p, err, now) {
		return
	}
	reason := reasonOf(err)
	reason.registered = &m.beside
	r.substitute(p, reason)
	if p.failed(reason, now, r.options.Random()) && r.peers[p.answeredBy] == nil && !p.substituted { // else the other name's failures are logged
		r.log.failed(name, reason, p.Wanted)
	}
}

// reconcile does what is due and plans the next look.
func (r *Reconciler) reconcile(now time.Time) {
	strategies, wanted := r.options.Targets.published(), r.options.Targets.union()
	r.wantSubstitutes(wanted)
	delete(wanted, r.options.Self)
	for name := range wanted {
		r.peer(name, now)
	}
	var due []*peer
	for name, p := range r.peers {
		p.Wanted = wanted[name]
		p.Delisted = p.delisted(r.options.Targets)
		if p.Wanted || len(p.reportedBy) > 0 || p.State == Up {
			p.lastSeen = now
		}
		switch {
		case !p.relevant(now):
			delete(r.peers, name)
		case p.State == Up:
			r.askNeighbours(p, now)
		case p.State != Dialling && p.sought(now) && !p.Next.After(now) && !r.dialling(name):
			due = append(due, p)
		}
	}
	slices.SortFunc(due, func(a, b *peer) int {
		return cmp.Or(cmp.Compare(b.exists(), a.exists()), a.Next.Compare(b.Next), cmp.Compare(a.Node, b.Node))
	})
	for _, p := range due {
		if r.count[quick] >= dialMax {
			break // the next result brings us back here
		}
		r.connect(p, now)
	}
	r.forgetOldest(now)
	r.publish(now)
	if r.options.Explored != nil {
		r.options.Explored(!slices.ContainsFunc(slices.Collect(maps.Values(r.peers)), func(p *peer) bool { return p.undecided(now) }), strategies)
	}
	r.setTimer(now)
}

// forgetOldest drops the lost media servers that nobody looks for any more when they are
// too many, those first that were lost first.
func (r *Reconciler) forgetOldest(now time.Time) {
	var lost []*peer
	for _, p := range r.peers {
		if !p.sought(now) {
			lost = append(lost, p)
		}
	}
	if len(lost) <= maxLost {
		return
	}
	slices.SortFunc(lost, func(a, b *peer) int { return a.Since.Compare(b.Since) })
	for _, p := range lost[:len(lost)-maxLost] {
		delete(r.peers, p.Node)
	}
}

// dialling says whether a dial has not come back yet. The link that it made may
// have gone again.
func (r *Reconciler) dialling(name string) bool {
	_, is := r.dials[name]
	return is
}

func (r *Reconciler) connect(p *peer, now time.Time) {
	name := p.Node
	started := r.options.Run("dial", func(ctx context.Context) error {
		ctx, cancel := context.WithTimeout(ctx, dialLimit)
		defer cancel()
		late := run.Timer(slowAfter, run.EndNode, func() { r.options.Post(waits{node: name}) })
		err := r.options.Dial(ctx, name)
		beside := r.registeredBeside(ctx, name, err)
		late.Stop()
		r.options.Post(dialled{node: name, err: err, beside: beside})
		return nil
	})
	if started {
		r.dials[name] = quick
		r.count[quick]++
		p.set(Dialling, now)
		p.Next = time.Time{}
	}
}

// setTimer sets the timer to the next moment at which something is due.
func (r *Reconciler) setTimer(now time.Time) {
	var next time.Time
	for _, p := range r.peers {
		var t time.Time
		switch {
		case p.State == Up && !p.asking && p.visited:
			t = p.nextAsk
		case p.State != Up && p.State != Dialling && r.count[quick] < dialMax && p.sought(now) && !r.dialling(p.Node):
			t = p.Next
		case p.Stopped && p.Awaited && !p.sought(now):
			t = run.SilentSince(p.lastSeen).Add(forgetAfter)
		}
		if !p.met && p.awaitedUntil.After(now) && (t.IsZero() || p.awaitedUntil.Before(t)) {
			t = p.awaitedUntil
		}
		if !t.IsZero() && (next.IsZero() || t.Before(next)) {
			next = t
		}
	}
	if next.IsZero() {
		r.Stop()
		return
	}
	r.wakeAt(next, now)
}

// wakeAt has the reconciler look again at a moment, after some rest even when much
// is due: a refused task must not spin.
func (r *Reconciler) wakeAt(at, now time.Time) {
	r.Stop()
	r.timer = run.Timer(max(at.Sub(now), 10*time.Millisecond), run.EndNode, func() { r.options.Post(Wake{}) })
}

// publish makes a snapshot for readers.
func (r *Reconciler) publish(now time.Time) {
	list := make([]PeerStatus, 0, len(r.peers))
	for _, name := range slices.Sorted(maps.Keys(r.peers)) {
		p := r.peers[name]
		if r.isOtherName(p) || p.substituted {
			continue
		}
		p.Missing, p.Stopped = p.expected(now) && !p.Left, p.stopped()
		p.Awaited = p.Missing || (p.Stopped && p.expected(now))
		list = append(list, p.PeerStatus)
	}
	r.options.Status.Store(&list)
}
