package drain

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"strings"
	"sync"
	"time"

	httpapi "github.com/fjord-media/fjord/http"
	"github.com/fjord-media/fjord/internal/base/run"
	"github.com/fjord-media/fjord/internal/room"
)

// drainLook is the pause between two looks at what is left.
const drainLook = 100 * time.Millisecond

// IdleGrace is how long a drain keeps rooms after the last call or component has ended, for
// peers that are about to connect. With the stop that follows, it stays below 30 s.
const IdleGrace = 25 * time.Second

// idleLook is the interval of Running, which reads every room.
const idleLook = time.Second

// waitLogPeriod is the least time between two log lines about what a drain waits for.
const waitLogPeriod = 5 * time.Second

// assumedLimit bounds the unused time of a drain without a limit.
const assumedLimit = 10 * time.Minute

// drainable is what is drained: drainedRooms.
type drainable interface {
	Drain(on bool)
	Usage() room.Usage
	// Running reports whether a peer is connected or a component exists.
	Running(ctx context.Context) bool
	WaitsFor(ctx context.Context) []string
	StopAll(ctx context.Context, crashed bool) error
}

// drainedUploads are the uploads that a drain waits for: *store.Uploads.
type drainedUploads interface {
	Unfinished() int
	Retry()
	Deadline(remaining time.Duration)
}

// awaited is what one drain waits for.
type awaited struct {
	rooms   drainable
	uploads drainedUploads
}

// drainer lets the rooms of this node end by themselves while it takes no new
// ones. It is done when only idle ones are left and all recordings are uploaded, since
// the disk may go with the node, or when the time is over; then the program ends,
// unless it was told to stay.
type drainer struct {
	awaited
	log   *slog.Logger
	group *run.Group
	done  chan struct{} // closed when the drain is over
	// timeAfter is Options.TimeAfterDrain.
	timeAfter time.Duration

	mu     sync.Mutex
	cancel context.CancelFunc // of the drain under way
	final  bool               // it cannot be taken back
	until  time.Time          // the limit of the newest drain
}

func newDrainer(ctx context.Context, rooms drainable, uploads drainedUploads, log *slog.Logger) *drainer {
	return &drainer{
		awaited: awaited{rooms, uploads}, log: log, group: run.NewGroup(context.WithoutCancel(ctx), "drain", log), done: make(chan struct{}),
	}
}

// begin drains for at most wait (0: without limit), then the program ends. A
// drain under way gets the new limit. final: it was asked for by a signal, and is
// not taken back.
func (d *drainer) begin(wait time.Duration, final bool) { d.beginFor(d.awaited, wait, final) }

// beginFor is begin for a drain that waits for only some of the rooms and uploads.
func (d *drainer) beginFor(what awaited, wait time.Duration, final bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.over() {
		return
	}
	d.final = d.final || final
	text := "Draining: no new rooms are taken"
	if final && wait > 0 {
		text += fmt.Sprintf(". Whoever stops this process must wait %s before killing it "+
			"(Docker: stop_grace_period, Kubernetes: terminationGracePeriodSeconds, systemd: TimeoutStopSec)", wait+d.timeAfter)
	}
	d.start(text, what, wait, d.finish)
}

// beginStaying is begin for a program that goes on without rooms, until the drain
// is taken back or the program is stopped. ErrNotUndone when it is ending.
func (d *drainer) beginStaying(wait time.Duration) error {
	return d.beginUnlessEnding("Draining: no new rooms are taken; the node stays up without rooms", wait, d.rest)
}

// beginRemoval is beginStaying for a drain whose end is left to remove.
func (d *drainer) beginRemoval(wait time.Duration, remove func(context.Context)) error {
	return d.beginUnlessEnding("Draining: no new rooms are taken; the node is to be removed", wait, remove)
}

func (d *drainer) beginUnlessEnding(text string, wait time.Duration, then func(context.Context)) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.final {
		return httpapi.ErrNotUndone
	}
	d.start(text, d.awaited, wait, then)
	return nil
}

// start puts a drain in the place of the one under way. Call with mu held.
func (d *drainer) start(text string, what awaited, wait time.Duration, then func(context.Context)) {
	if d.cancel != nil {
		d.cancel()
	}
	ctx, cancel := context.WithCancel(d.group.Context())
	d.cancel, d.until = cancel, time.Now().Add(cmp.Or(max(wait, 0), assumedLimit))
	d.rooms.Drain(true)
	d.uploads.Retry()
	d.log.Info(text, "rooms", d.rooms.Usage().Rooms, "limit", limitText(wait))
	d.group.Go("watch", func(context.Context) error {
		what.watch(ctx, wait, d.log)
		then(ctx)
		return nil
	})
}

func limitText(wait time.Duration) string {
	if wait <= 0 {
		return "none"
	}
	return wait.String()
}

// watch waits for the end of the last call, component and upload, of the time, or of the drain:
// then ctx is done.
func (d awaited) watch(ctx context.Context, wait time.Duration, log *slog.Logger) {
	if wait > 0 {
		limited, cancel := context.WithTimeout(ctx, wait)
		defer cancel()
		ctx = limited
	}
	var announced time.Time // the deadline to the uploads, which then measure their files
	logged, loggedAt := "", time.Now()
	idle := idleClock{rooms: d.rooms, since: time.Now()}
	for (d.rooms.Usage().Rooms > 0 && !idle.expired(ctx) || d.uploads.Unfinished() > 0) && ctx.Err() == nil {
		if time.Since(loggedAt) >= waitLogPeriod {
			text := strings.Join(d.rooms.WaitsFor(ctx), "; ")
			if text != logged && text != "" {
				log.Info("The drain is waiting", "for", text)
			}
			logged, loggedAt = text, time.Now()
		}
		if end, limited := ctx.Deadline(); limited && time.Since(announced) >= time.Second {
			announced = time.Now()
			d.uploads.Deadline(time.Until(end))
		}
		select {
		case <-ctx.Done():
		case <-time.After(drainLook):
		}
	}
}

// idleClock measures for how long nothing has run in any room.
type idleClock struct {
	rooms         drainable
	since, looked time.Time
}

// expired reports whether that has lasted for IdleGrace. It says so only after a fresh look,
// so that a peer that has just connected keeps its call.
func (c *idleClock) expired(ctx context.Context) bool {
	if time.Since(c.looked) >= idleLook || time.Since(c.since) >= IdleGrace {
		c.looked = time.Now()
		if c.rooms.Running(ctx) {
			c.since = c.looked
		}
	}
	return c.looked.Sub(c.since) >= IdleGrace
}

// finish has the program end, which ends the rooms that are left.
func (d *drainer) finish(ctx context.Context) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if ctx.Err() != nil || d.over() { // taken back, or begun anew
		return
	}
	d.final = true
	d.log.Info("Drained", "rooms left", d.rooms.Usage().Rooms, "uploads left", d.uploads.Unfinished())
	close(d.done)
}

// rest ends the rooms that are left, as if by DELETE, and leaves the program running.
func (d *drainer) rest(ctx context.Context) {
	if ctx.Err() != nil {
		return
	}
	left := d.rooms.Usage().Rooms
	switch err := d.endRooms(ctx); {
	case ctx.Err() != nil: // taken back, or replaced
	case err != nil:
		d.log.Warn("Drained, but rooms do not end", "error", err)
	default:
		d.log.Info("Drained: the node stays up, and takes new rooms after fjord drain --undo", "rooms ended", left)
	}
}

func (d *drainer) endRooms(ctx context.Context) error {
	// StopAll keeps other calls of it waiting, that at the program's end too.
	limited, cancel := context.WithTimeout(ctx, StopTime+ComponentTime)
	defer cancel()
	err := d.rooms.StopAll(limited, false)
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.cancel == nil {
		d.rooms.Drain(false) // taken back meanwhile, and StopAll drains
	}
	return err
}

// over says whether done is closed. Call with mu held.
func (d *drainer) over() bool {
	select {
	case <-d.done:
		return true
	default:
		return false
	}
}

// undo takes a drain back.
func (d *drainer) undo() error {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.final {
		return httpapi.ErrNotUndone
	}
	if d.cancel != nil {
		d.cancel()
		d.cancel = nil
		d.log.Info("Drain taken back: new rooms are taken again")
	}
	d.rooms.Drain(false)
	return nil
}

// drained says whether a drain has begun that was not taken back: rooms that are
// left are then ended properly, as if by DELETE.
func (d *drainer) drained() bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.cancel != nil
}

func (d *drainer) unused() time.Duration {
	d.mu.Lock()
	defer d.mu.Unlock()
	if !d.over() {
		return 0
	}
	return max(0, time.Until(d.until))
}

func (d *drainer) stop(ctx context.Context) error { return d.group.StopAndWait(ctx) }
