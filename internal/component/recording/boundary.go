package recording

import (
	"cmp"
	"context"
	"hash/crc32"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/fjord-media/fjord/internal/base/durable"
	"github.com/fjord-media/fjord/internal/base/run"
	"github.com/fjord-media/fjord/internal/component"
	"github.com/fjord-media/fjord/internal/component/media/roommix"
	"github.com/fjord-media/fjord/sfu"
)

// Consecutive parts receive the same media for a while. The later one holds it, and ends the
// earlier one once all tracks arrive. That one writes each participant up to the next keyframe,
// and says where it stopped. The later one writes what follows.
const (
	minOverlap = 500 * time.Millisecond // covers the difference between the nodes' latencies
	maxOverlap = component.MaxOverlap - 500*time.Millisecond
	// maxLinger is how long a part that ends waits for keyframes and retransmissions.
	maxLinger = 900 * time.Millisecond
	// markWait is how long a track waits for its mark, which may need a retransmission.
	markWait = 1200 * time.Millisecond
	// markAge is the age from which the next part cannot have received a unit.
	markAge = 15 * time.Second
	// maxMarks keeps the state below component.MaxState.
	maxMarks = 850
	// maxHeldUnits bounds what one track holds.
	maxHeldUnits = 8192
	// keepAll is a beginning before all samples.
	keepAll = int64(1)
)

// ending is where a part has stopped.
type ending struct {
	Marks     map[uint32][]mark `json:"marks,omitempty"`     // by the checksum of the track's id, which a later track may have too
	Wallclock int64             `json:"wallclock,omitempty"` // the end of the composed file, in ns since 1970
	MixLead   time.Duration     `json:"mixLead,omitempty"`   // see boundary.mixLead
	// Time is Wallclock on the recording's clock. It and the next two are a mediafile.Clock, and part of the format meeting-2.
	Time   int64 `json:"time,omitempty"`
	Since  int64 `json:"since,omitempty"`
	Jumped bool  `json:"jumped,omitempty"`

	at      int64 // the same on the next part's clock
	distant bool  // it seems to lie before the next part's beginning, so at is a guess
	cutOff  bool  // the part may lack all that the next one holds, see component.Seat.TakeOver
}

// boundary decides which media belongs to a part.
type boundary struct {
	seat     *component.Seat
	overlaps bool                   // with a previous part
	previous atomic.Pointer[ending] // nil until that has ended
	overdue  atomic.Bool            // markWait has passed since
	// begin and end limit the composed file; 0: not known.
	begin, end atomic.Int64
	lingered   atomic.Bool // the part waits for no track any more

	mu    sync.Mutex
	gates []*gate
	mixed map[trackKey]placement // see notePlacement
}

// gate passes the units of one track that belong to the part.
type gate struct {
	boundary        *boundary
	id              trackKey
	origin          string
	video           bool
	clockRate       int
	arrives, closed atomic.Bool

	mu        durable.Mutex
	holding   bool
	held      []unit
	timestamp uint32       // of the last unit that was written
	at        atomic.Int64 // of that unit; 0: none
}

// trackKey has the checksums of a track's id and of its owner's. Several peers may give their tracks the same id.
type trackKey struct {
	name, owner uint32
	// connection is a part of the track's lineage. A publisher that connects again may repeat its timestamps.
	connection uint16
}

func gateID(t *sfu.Track) trackKey {
	return trackKey{crc32.ChecksumIEEE([]byte(t.ID())), crc32.ChecksumIEEE([]byte(t.Owner())), max(1, uint16(t.Lineage()))}
}

// marksOf includes the marks that were stored without an owner, or without a connection.
func (e *ending) marksOf(track trackKey) []mark {
	isForeign := func(m mark) bool {
		return cmp.Or(m.Owner, track.owner) != track.owner || cmp.Or(m.Connection, track.connection) != track.connection
	}
	return slices.DeleteFunc(slices.Clone(e.Marks[track.name]), isForeign)
}

func (b *boundary) newGate(t *sfu.Track) *gate {
	g := &gate{
		boundary: b, id: gateID(t), origin: t.Owner(), video: t.Kind() == sfu.Video,
		clockRate: t.Config().ClockRate, holding: b.overlaps && !b.overdue.Load(),
	}
	old := b.seat.Now() - int64(markAge)
	b.mu.Lock()
	defer b.mu.Unlock()
	b.gates = append(slices.DeleteFunc(b.gates, func(g *gate) bool { return g.closed.Load() && g.at.Load() < old }), g)
	return g
}

func (b *boundary) all() []*gate {
	b.mu.Lock()
	defer b.mu.Unlock()
	return slices.Clone(b.gates)
}

// lingers reports whether the gate is of a track that arrives and has not reached the end of the part:
// for a video, the next keyframe. Audio may wait behind a packet that is being retransmitted. To write
// it without that packet would make the next part skip the packet too.
func (g *gate) lingers() bool {
	arrives := g.at.Load() > g.boundary.end.Load()-int64(markWait)
	return arrives && !g.closed.Load() && !g.boundary.lingered.Load()
}

// awaitsVideo reports whether the gate is of audio whose video lingers. It ends with that, so that
// neither part's file is padded with silence.
func (g *gate) awaitsVideo() bool {
	isItsVideo := func(o *gate) bool { return o.video && o.origin == g.origin && o.lingers() }
	return !g.video && slices.ContainsFunc(g.boundary.all(), isItsVideo)
}

// pass takes the next unit. It reports whether the part waits for a keyframe of the track.
func (g *gate) pass(u unit) (keyFrameDue bool, err error) {
	g.arrives.Store(true)
	g.mu.Lock()
	defer g.mu.Unlock()
	u.key = u.key || !g.video
	if g.holding {
		g.held = append(g.held[max(0, len(g.held)-maxHeldUnits):], u)
		return false, g.release()
	}
	ends := g.boundary.end.Load() != 0 && !g.closed.Load()
	// What precedes the end may be in no other part: the next one stops waiting for a track after maxOverlap.
	shared := u.at >= g.boundary.end.Load()
	if ends && shared && u.key && !g.awaitsVideo() {
		g.closed.Store(true)
	}
	if g.closed.Load() {
		return false, nil
	}
	return ends && g.video, g.write(u)
}

func (g *gate) write(u unit) error {
	g.timestamp = u.timestamp
	g.at.Store(u.at)
	return u.write(u.at)
}

// release writes what follows the mark, once that is known. g.mu is held.
func (g *gate) release() (err error) {
	b := g.boundary
	previous := b.previous.Load()
	if previous == nil || !g.holding {
		return nil
	}
	last, marks := -1, previous.marksOf(g.id)
	for _, m := range marks {
		if last = m.find(g.held, g.clockRate, previous.at); last < 0 {
			continue
		}
		if !g.video && g.held[last].timestamp == m.Timestamp {
			b.begin.CompareAndSwap(0, g.held[last].at-m.Millis*int64(time.Millisecond)+int64(previous.MixLead))
		}
		break
	}
	if last == len(g.held)-1 || last < 0 && len(marks) > 0 && !b.overdue.Load() {
		return nil
	}
	for _, u := range from(g.held, last+1) {
		err = cmp.Or(err, g.write(u))
	}
	g.holding, g.held = false, nil
	return err
}

func (g *gate) flush() error {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.release()
}

// close follows the track's last unit. It waits until it is known which of those held are new.
func (g *gate) close(ctx context.Context) error {
	g.arrives.Store(true)
	defer g.closed.Store(true)
	await(ctx, markAge, func() bool { return !g.boundary.overlaps || g.boundary.overdue.Load() })
	g.mu.Lock()
	defer g.mu.Unlock()
	defer func() { g.held = nil }()
	return g.release()
}

// setPrevious stores the previous part's end. It sorts each track's marks newest first, because a
// restarted source may repeat the timestamp of an older mark.
func (b *boundary) setPrevious(e ending) {
	for _, marks := range e.Marks {
		slices.SortFunc(marks, func(x, y mark) int { return cmp.Compare(y.Millis, x.Millis) })
	}
	b.previous.Store(&e)
}

// follow ends the previous part as soon as this one receives all media. If ctx is done before,
// this part stays empty, because the previous one has the media, unless that was isolated.
func (b *boundary) follow(ctx context.Context, ready func() bool, endPrevious func() ending) (err error) {
	began := time.Now()
	await(ctx, maxOverlap-minOverlap, func() bool {
		gates := b.all()
		return len(gates) > 0 && ready() && !slices.ContainsFunc(gates, func(g *gate) bool { return !g.arrives.Load() })
	})
	if !run.Sleep(ctx, min(minOverlap, maxOverlap-time.Since(began))) && !component.OverlapsIsolated(b.seat) {
		return nil
	}
	asked := b.seat.Now()
	previous := endPrevious()
	if previous.Wallclock == 0 && !previous.cutOff && ctx.Err() != nil { // the component has ended with the previous part
		return nil
	}
	begin := keepAll // the previous part has not said where it ends
	if now := b.seat.Now(); previous.Wallclock != 0 {
		begin = min(now+previous.Wallclock-time.Now().UnixNano(), now)

		// After a partition, a node ends its part unasked when it learns of this one. An even earlier
		// end may be the error of its clock, which only a mark can tell.
		if begin < now-int64(time.Since(began)+minOverlap/2) {
			begin, previous.distant = asked, true
		}
	}
	previous.at = begin
	b.setPrevious(previous)
	run.Sleep(ctx, markWait)
	b.overdue.Store(true)
	for _, g := range b.all() {
		err = cmp.Or(err, g.flush())
	}
	if previous.distant {
		begin = keepAll
	}
	b.begin.CompareAndSwap(0, begin)
	return err
}

// linger returns when the tracks and the composed file have reached the end of the part.
func (b *boundary) linger(ctx context.Context, end int64, composed func() bool) {
	b.end.Store(end)
	defer b.lingered.Store(true)

	began := time.Now()
	await(ctx, roommix.FileDelay, func() bool {
		return composed() && (time.Since(began) >= maxLinger || !slices.ContainsFunc(b.all(), (*gate).lingers))
	})
}

// ending is valid after linger, once the writers have ended.
func (b *boundary) ending() ending {
	end := b.end.Load()
	e := ending{Marks: map[uint32][]mark{}, Wallclock: time.Now().UnixNano() - (b.seat.Now() - end), MixLead: b.mixLead()}

	count := 0
	for _, g := range b.all() {
		if at := g.at.Load(); at != 0 && at > end-int64(markAge) && count < maxMarks {
			m := mark{Timestamp: g.timestamp, Millis: time.Duration(at - end).Milliseconds(), Owner: g.id.owner, Connection: g.id.connection}
			e.Marks[g.id.name] = append(e.Marks[g.id.name], m)
			count++
		}
	}
	return e
}

// await returns when a condition holds, the limit has passed or ctx is done.
func await(ctx context.Context, limit time.Duration, condition func() bool) {
	for began := time.Now(); !condition() && time.Since(began) < limit; {
		if !run.Sleep(ctx, 10*time.Millisecond) {
			return
		}
	}
}
