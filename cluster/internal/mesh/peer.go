package mesh

import (
	"context"
	"errors"
	"slices"
	"syscall"
	"time"

	"github.com/fjord-media/fjord/internal/base/run"
	"github.com/fjord-media/fjord/node"
)

// State is where the way to another node stands.
type State int

// The states of a peer.
const (
	Unknown  State = iota // wanted, not tried yet
	Dialling              // resolving, asking EPMD, connecting or in the handshake
	Up                    // linked
	Down                  // not linked; Reason says why
)

// String is the state's name as /cluster shows it.
func (s State) String() string {
	return [...]string{"unknown", "dialling", "up", "down"}[s]
}

// PeerStatus is what the reconciler knows about one node: for /cluster and metrics.
type PeerStatus struct {
	Node   string
	State  State
	Wanted bool      // a strategy names it; else it was met or heard of
	Since  time.Time // when the node was linked, or since when it is not
	// Missing says that the node should be linked: it is wanted, or was lost as a
	// media server, and has neither left in order nor been dismissed (Forget).
	Missing bool
	// Stopped says that the node has shut down gracefully, that its disk will return, and that no operator has dismissed it.
	Stopped bool
	// Awaited says that the node is Missing, or is Stopped and would be Missing after a crash.
	Awaited bool
	// Remembered says that the node is expected whatever discovery says. The reconciler does not set it.
	Remembered bool
	// Delisted says that the node is gone: it is not connected, and DNS no longer lists it.
	Delisted bool
	Left     bool   // it shut down gracefully
	Dialled  bool   // Up: this node dialled
	Hidden   bool   // the peer is a hidden node, or was when it was last up
	Reason   Reason // Down or Dialling: why it is not up
	// Attempts counts failed dials since the node was last up.
	Attempts int
	// Next is the time of the next dial; zero when none is planned.
	Next time.Time
}

// Times of the reconciler.
const (
	backoffMin = time.Second
	backoffMax = 30 * time.Second
	// dialLimit is a net below the node's own limit (FJ_DIST_CONNECT_TIMEOUT, at
	// most two minutes).
	dialLimit = 3 * time.Minute
	// dialMax dials may be under way at once. One that hears nothing for slowAfter
	// makes room for another, unless there are slowMax of these: hosts that swallow
	// packets do not hold up those that answer.
	dialMax    = 16
	slowAfter  = 500 * time.Millisecond
	slowMax    = 256
	visitEvery = 30 * time.Second
	// NeighboursLimit is how long a node may take to say which nodes it knows.
	NeighboursLimit = 5 * time.Second
	// forgetAfter is how long a node that no strategy names is dialled, and missed,
	// after it was last reported or linked.
	forgetAfter = 10 * time.Minute
	maxLost     = 100 // media servers that are shown for longer than that
	// A node that is not there yet may be starting, as this one is: the first
	// earlyTries failures of that kind are followed by a shorter pause.
	earlyMin   = 50 * time.Millisecond
	earlyMax   = 500 * time.Millisecond
	earlyTries = 9 // about three seconds
	// A failure that repeats is logged again when the back-off has reached its
	// maximum and then once in logEvery attempts (about ten minutes).
	logAtMax = 6
	logEvery = 20
)

// peer is one node in the reconciler.
type peer struct {
	PeerStatus
	reportedBy []string  // linked nodes that have it among their nodes
	lastSeen   time.Time // last moment at which it was up, reported or wanted
	nextAsk    time.Time // next question for its nodes; Up only
	asking     bool
	visited    bool   // it is asked for its neighbours while it is up
	guest      bool   // it is dialled only if a strategy or a connected node lists it
	newLink    bool   // a link came up during the visit: what it found is of the one before
	early      int    // of Attempts, those that were followed by a short pause
	met        bool   // it was linked
	server     bool   // it was a media server when its link was lost
	dismissed  bool   // nobody misses it
	forGood    bool   // it has left, and its disk will not return
	replaced   bool   // see Reconciler.replaceStopped
	gone       bool   // its port mapper does not know it
	answeredBy string // the node that answered last when another one did; see otherName
	otherSaid  bool   // it was logged that the name is another one of that node

	substituted  bool      // its host runs the node under otherDefault(Node)
	awaitedUntil time.Time // set while it is only among Neighbours.Applications
}

// relevant says whether the peer is still to be linked, or shown.
func (p *peer) relevant(now time.Time) bool {
	return p.sought(now) || p.stopped() || (p.server && !p.Left && !p.dismissed && !p.Delisted)
}

// sought says whether the peer is still to be linked. Shells and other nodes that
// are no media servers come and go, and find us themselves.
// So a BEAM node that leaves with global:disconnect/0 stays out, unless a strategy lists it.
func (p *peer) sought(now time.Time) bool {
	switch {
	case p.State == Up, p.State == Dialling, p.Wanted, len(p.reportedBy) > 0:
		return true
	case p.Hidden, p.guest, !p.met && !p.awaitedUntil.IsZero(), p.Left, p.dismissed, p.gone && !p.server:
		return false
	}
	return p.recent(now)
}

// exists is 1 for a peer that was linked, or that others are linked with: such are
// dialled before names that may stand for nothing.
func (p *peer) exists() int {
	if p.met || len(p.reportedBy) > 0 {
		return 1
	}
	return 0
}

// recent says whether the peer was linked, reported or wanted of late.
func (p *peer) recent(now time.Time) bool {
	return now.Sub(run.SilentSince(p.lastSeen)) < forgetAfter
}

// undecided reports whether the node may be running although it has never connected. A host that
// refuses the connection, or that its network reports as absent, runs no node.
func (p *peer) undecided(now time.Time) bool {
	if !p.Wanted && !p.awaitedUntil.IsZero() && !now.Before(p.awaitedUntil) {
		return false
	}
	err := p.Reason.Err
	silent := errors.Is(err, node.ErrEPMDTimeout) || errors.Is(err, node.ErrDialTimeout) || errors.Is(err, context.DeadlineExceeded)
	return !p.met && p.answeredBy == "" && (p.Attempts == 0 || silent || errors.Is(err, syscall.ENETUNREACH) || errors.Is(err, node.ErrCookieMismatch))
}

// expected reports whether the node should be connected, unless it has left. A node that no strategy has
// named for a while does not count: a pod that has crashed never returns under its name.
func (p *peer) expected(now time.Time) bool {
	return p.State != Up && !p.dismissed && !p.Delisted && (p.Wanted || (p.server && p.recent(now)))
}

// stopped is PeerStatus.Stopped.
func (p *peer) stopped() bool {
	return p.Left && !p.forGood && !p.dismissed && (p.Wanted || !p.replaced)
}

// delisted is PeerStatus.Delisted. A node that only other nodes have reported so far may be newer
// than the last DNS response.
func (p *peer) delisted(targets *Targets) bool {
	return p.State != Up && !p.Wanted && (p.met || len(p.reportedBy) == 0) && targets.Delists(p.Node)
}

func (p *peer) set(s State, now time.Time) {
	if (p.State == Up) != (s == Up) {
		p.Since = now
	}
	p.State = s
}

// failed plans the next attempt after one more failure and says whether the
// failure is worth a log line: a new reason, or a milestone.
func (p *peer) failed(r Reason, now time.Time, random float64) (worth bool) {
	changed := p.Attempts == 0 || p.Reason.Kind != r.Kind
	p.gone = errors.Is(r.Err, node.ErrNotRegistered)
	p.Attempts++
	p.Reason = r
	p.Left = p.Left && !errors.Is(r.Err, node.ErrCookieMismatch) // it runs again
	p.set(Down, now)
	if p.early < earlyTries && r.notThere() {
		p.early++
		p.Next = now.Add(earlyPause(p.early, random))
		return changed
	}
	late := p.Attempts - p.early
	p.Next = now.Add(backoff(late, random))
	return changed || late == logAtMax || late > logAtMax && (late-logAtMax)%logEvery == 0
}

// report notes that by has the peer among its nodes, or no longer. It says
// whether that is news which makes an attempt worth while now.
func (p *peer) report(by string, reported bool) (news bool) {
	i := slices.Index(p.reportedBy, by)
	switch {
	case reported && i < 0:
		p.reportedBy = append(p.reportedBy, by)
		return true
	case !reported && i >= 0:
		p.reportedBy = slices.Delete(p.reportedBy, i, i+1)
	}
	return false
}

// earlyPause is the pause after the n-th early failure: 50, 100, 200, 400 ms, then
// half a second.
func earlyPause(n int, random float64) time.Duration { return pause(earlyMin, earlyMax, n, random) }

// backoff is the pause after the n-th failure: 1, 2, 4 … 30 s, never below one
// second.
func backoff(n int, random float64) time.Duration {
	return max(backoffMin, pause(backoffMin, backoffMax, n, random))
}

// pause begins with least, doubles with each failure up to most, and leaves out up
// to a fifth at random. random is in [0, 1).
func pause(least, most time.Duration, n int, random float64) time.Duration {
	d := most
	if n < 6 { // no overflow
		d = min(d, least<<max(n-1, 0))
	}
	return d - time.Duration(random*float64(d)/5)
}
