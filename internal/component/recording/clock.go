package recording

import (
	"cmp"
	"context"
	"math/rand/v2"
	"time"

	"github.com/fjord-media/fjord/internal/component/media/mediafile"
)

const (
	clockPeriod = time.Second
	// minJump is the least step of the node's clock that begins a further file.
	minJump = 2 * time.Second
)

// clock is the node's clock as it was when a part began. Later changes of that do not move the part's samples.
type clock struct {
	opened   time.Time
	wall, at int64 // the same moment in Unix nanoseconds, and on the room's clock
	since    int64 // wall with random nanoseconds, because it also tells two runs apart
	jumped   bool  // the node's clock has jumped since the previous part
}

// wallclock is a reading of the node's clock in Unix nanoseconds.
func (k Kind) wallclock(now time.Time) int64 {
	if k.clockStep != nil {
		now = now.Add(k.clockStep())
	}
	return now.UnixNano()
}

func (q *sequence) newClock(jumped bool) clock {
	now := time.Now()
	wall := q.kind.wallclock(now)
	return clock{opened: now, wall: wall, since: wall - rand.Int64N(int64(time.Microsecond)), at: q.seat.Now(), jumped: jumped}
}

// clockAt places a sample of the room's clock in the recording.
//
// A part that has taken over in order continues the clock of the previous one, because the boundary says
// which of their samples are the same. So a move does not depend on the agreement of two nodes' clocks.
func (r *recording) clockAt(sample int64) mediafile.Clock {
	c := mediafile.Clock{Since: r.clock.since, Jumped: r.clock.jumped}
	epoch := r.clock.wall - r.clock.at

	if previous, begin, known := r.boundary.junction(); known && !r.clock.jumped {
		epoch, c.Since, c.Jumped = previous.Time-begin, previous.Since, previous.Jumped
	}

	c.Start, c.Until = epoch+sample, epoch+r.clock.at+int64(time.Since(r.clock.opened))
	return c
}

// watchClock notes a standstill of the process, and asks for another part when the node's clock jumps.
func (r *recording) watchClock(ctx context.Context) error {
	tick := time.NewTicker(clockPeriod)
	defer tick.Stop()

	for last := time.Now(); ; last = time.Now() {
		select {
		case <-ctx.Done():
		case <-tick.C:
		}

		due := last.Add(clockPeriod)
		from := r.clockAt(r.clock.at + int64(due.Sub(r.clock.opened))).Start
		r.seat.NoteStandstill(time.Unix(0, from), time.Since(due))
		if ctx.Err() != nil {
			return nil
		}

		now := time.Now()
		step := time.Duration(r.sequence.kind.wallclock(now)-r.clock.wall) - now.Sub(r.clock.opened)
		if step.Abs() >= minJump && r.sequence.options.MeetingFile && r.hasTakenOver() {
			close(r.clockJumps)
			return nil
		}
	}
}

// junction returns the previous part's end, and its time on the room's clock. known is false if time may have passed between the parts.
func (b *boundary) junction() (previous *ending, at int64, known bool) {
	if previous = b.previous.Load(); previous == nil || previous.Since == 0 {
		return nil, 0, false
	}

	begin := b.begin.Load()
	isMarked := begin > keepAll
	return previous, cmp.Or(begin, previous.at), isMarked || !previous.distant // the marks may not have arrived yet
}
