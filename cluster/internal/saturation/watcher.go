package saturation

import (
	"context"
	"io/fs"
	"log/slog"
	"sync/atomic"
	"time"

	"github.com/fjord-media/fjord/internal/base/machine"
	"github.com/fjord-media/fjord/internal/wire/mediaload"
)

const (
	// period is not a multiple of the usual intervals between frames or keyframes, so that the readings of
	// the send queue do not keep meeting the same burst.
	period = 1013 * time.Millisecond
	// censusFor is how long a sign of trouble makes the readings complete.
	censusFor = 10 * time.Second
)

// Watcher applies the rule to a node.
type Watcher struct {
	Media   mediaload.Source
	BusyCPU func() bool // the process uses most of its CPUs, or is throttled
	Log     *slog.Logger
	// Standalone is set for a server without a cluster, whose log must not say that calls go elsewhere.
	Standalone bool

	saturated atomic.Bool

	// owned by Run
	last        reading
	censusUntil time.Time
	state       state
}

// Saturated reports whether placement should avoid the node. Any goroutine may call it.
func (w *Watcher) Saturated() bool { return w.saturated.Load() }

// Run watches until ctx ends.
func (w *Watcher) Run(ctx context.Context) error {
	root := machine.From(ctx).Root()
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-time.After(period): // a ticker would count a short period after a stall
		}
		now := w.read(root)
		now.grewAt = lastGrowth(w.last, now)
		w.note(judge(w.last, now), now.at)
		w.last = now
	}
}

func (w *Watcher) read(root fs.FS) reading {
	r := reading{at: time.Now(), media: w.Media.Counters(), udp: w.last.udp}
	if r.media.Rooms == 0 {
		return r
	}
	r.udp, r.queued = readUDP(root), readQueued(root, r.media.Port)
	if w.last.media.Rooms > 0 && suspicious(w.last, r) {
		w.censusUntil = r.at.Add(censusFor)
	}
	if r.at.Before(w.censusUntil) {
		r.census, r.cpu, r.busyCPU = new(w.Media.Census()), readCPU(root), w.BusyCPU()
	}
	return r
}

func (w *Watcher) note(c cause, now time.Time) {
	w.state = w.state.after(c != none, now)
	avoided, used := ", so placement avoids it", ", so placement uses it"
	if w.Standalone {
		avoided, used = "", ""
	}
	switch was := w.saturated.Swap(w.state.saturated); {
	case w.state.saturated && !was:
		w.Log.Warn("this node cannot keep up with its media"+avoided, "cause", string(c))
	case was && !w.state.saturated:
		w.Log.Info("this node keeps up with its media again" + used)
	}
}
