package placement

import (
	"slices"
	"sync"
	"time"

	"github.com/fjord-media/fjord/internal/room"
)

// Balancer corrects usage answers by creations on their way. Without it a burst
// would land on whoever was emptiest when it began.
//
// While this node alone places rooms, what it has sent out and an answer does
// not show is added. A Fjord member says with its usage how many orders of this
// node it is done with, so that the difference is exact. For other members it
// is the orders without an answer and those answered after the usage was asked
// for, but for those that the number of rooms shows already. The own usage is read when choosing, and
// localRooms corrects it.
//
// While other Fjord nodes place rooms too (they tell how many creations they
// have under way) each sees an accidental part of what the others do. To fill
// the same gap once, and not once per node, each then leaves new rooms out of
// account and spreads its own orders instead, each of which counts as often as
// all creations are of its own.
type Balancer struct {
	self  string
	plain bool
	total time.Duration
	usage func() room.Usage // of this node: counters, which cost nothing

	mu    sync.Mutex
	local localRooms
	under int                // creations that have begun and not ended
	clock uint64             // counts finished creations
	views []uint64           // clocks at which running questions began, ascending
	nodes map[string]*flight // by node, since its link came up
}

type flight struct {
	sent     int // orders that the member has got, or will get
	pending  int
	finished []uint64 // clocks of creations that succeeded, ascending
	made     int      // all that succeeded
	others   int      // rooms that the member had besides, when no order was on its way
	recent   recent   // orders sent of late
}

// New makes a Balancer for a router that takes no longer than total for a room.
func New(self string, plain bool, usage func() room.Usage, total time.Duration) *Balancer {
	return &Balancer{self: self, plain: plain, usage: usage, total: total, local: localRooms{recent: recent{late: total}}, nodes: map[string]*flight{}}
}

// Reset begins to count anew when a link comes or goes.
func (f *Balancer) Reset(node string) {
	f.mu.Lock()
	defer f.mu.Unlock()
	delete(f.nodes, node)
}

// View is called before usage is asked for. Leave must follow.
func (f *Balancer) View() uint64 {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.views = append(f.views, f.clock)
	return f.clock
}

// Leave ends what View has begun.
func (f *Balancer) Leave(view uint64) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if i := slices.Index(f.views, view); i >= 0 {
		f.views = slices.Delete(f.views, i, i+1)
	}
}

// Begin counts a creation that has come in. End must follow.
func (f *Balancer) Begin() {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.under++
}

// End counts it as over.
func (f *Balancer) End() {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.under--
}

// BeginLocal counts a creation on this node that Choose did not place. EndLocal must follow.
func (f *Balancer) BeginLocal() {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.local.start(time.Now(), f.usage().Rooms)
}

// EndLocal counts that creation as over.
func (f *Balancer) EndLocal() {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.local.end()
}

// Report returns this node's rooms, the new ones among them, and the creations between Begin and End.
// Other nodes subtract the new rooms from all, so both numbers must be from one moment.
func (f *Balancer) Report() (rooms, fresh, underWay int) {
	f.mu.Lock()
	defer f.mu.Unlock()
	rooms = f.usage().Rooms
	return rooms, f.local.fresh(time.Now(), rooms), f.under
}

// Outcome is what became of a creation.
type Outcome int

const (
	Made    Outcome = iota // there is a room
	NotMade                // the member has had the order and made no room
	NotSent                // the member has not had the order
)

// Choose picks a member, reading the own usage itself, and counts the creation that the caller sends there
// now. finish must be called once, with what became of it.
// regions are the one that the request names, and this node's.
func (f *Balancer) Choose(view uint64, loads []Load, regions ...string) (ranking Ranking, finish func(Outcome), ok bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	now := time.Now()
	all, polled := f.under, now
	for _, l := range loads {
		all += l.UnderWay
		if !l.At.IsZero() && l.At.Before(polled) {
			polled = l.At
		}
	}
	for i := range loads {
		l := &loads[i]
		if l.Node == f.self {
			// Now, not before the lock: others have chosen since.
			l.Usage = f.usage()
			// If this node's orders expired sooner than the members', it would get the rest of a slow burst.
			l.New, l.At = f.local.fresh(polled, l.Usage.Rooms), polled
		}
		if l.InFlight = f.count(*l, view); all > f.under && f.under > 0 {
			// New is what was new when the member answered: were the orders of that
			// time forgotten before its new rooms are, it would look empty.
			at := l.At
			if at.IsZero() {
				at = now
			}
			l.InFlight = f.spread(l.Node, at)*all/f.under - l.New
		}
	}
	if len(loads) == 0 {
		return nil, nil, false
	}
	ranking = rankLoads(loads, f.self, f.plain, regions)
	fl := f.flight(ranking.Best())
	fl.recent.add(now)
	if ranking.Best() == f.self {
		f.local.start(now, f.usage().Rooms)
		return ranking, func(Outcome) { f.EndLocal() }, true
	}
	fl.pending++
	fl.sent++
	return ranking, func(r Outcome) { f.finish(fl, r) }, true
}

// RankSites orders nodes as Choose would before their load is known.
func (f *Balancer) RankSites(nodes []Node, regions []string) Ranking {
	return rankForRoom(nodes, f.plain, regions)
}

// spread is how many orders a member has got from this node since shortly before
// a moment.
func (f *Balancer) spread(node string, moment time.Time) int {
	if fl := f.nodes[node]; fl != nil {
		return fl.recent.count(moment)
	}
	return 0
}

func (f *Balancer) flight(node string) *flight {
	fl := f.nodes[node]
	if fl == nil {
		fl = &flight{recent: recent{late: f.total}}
		f.nodes[node] = fl
	}
	return fl
}

// count is what a member's usage, asked for at view, does not show.
func (f *Balancer) count(l Load, view uint64) int {
	fl := f.flight(l.Node)
	switch {
	case l.Served >= 0:
		return max(0, fl.sent-l.Served)
	case l.Node == f.self:
		return f.local.uncounted(l.Usage.Rooms)
	}
	before, _ := slices.BinarySearch(fl.finished, view+1)
	later := len(fl.finished) - before
	if later+fl.pending == 0 {
		fl.others = l.Usage.Rooms - fl.made
		return 0
	}
	shown := l.Usage.Rooms - fl.others - (fl.made - later)
	return fl.pending + later - min(max(shown, 0), fl.pending+later)
}

func (f *Balancer) finish(fl *flight, r Outcome) {
	f.mu.Lock()
	defer f.mu.Unlock()
	fl.pending--
	if r == NotSent {
		fl.sent--
	}
	oldest := f.clock // nobody who asks from now on needs what is finished
	if len(f.views) > 0 {
		oldest = f.views[0]
	}
	keep, _ := slices.BinarySearch(fl.finished, oldest+1)
	fl.finished = slices.Delete(fl.finished, 0, keep)
	if r == Made {
		f.clock++
		fl.made++
		fl.finished = append(fl.finished, f.clock)
	}
}
