package roomvideo

import (
	"context"
	"runtime"
	"sync"
	"time"

	"github.com/fjord-media/fjord/internal/base/run"
)

const (
	// maxStartTime is how long a decoder that has no output yet keeps others from starting.
	maxStartTime = 500 * time.Millisecond
	// recheckPeriod is how often a decoder that waits to start checks whether the node has recovered.
	recheckPeriod = 100 * time.Millisecond
)

// Load is what the composers of a node share. A nil one limits nothing.
type Load struct {
	composers sync.Map      // *composer
	starting  chan struct{} // has a value for each decoder that is starting while the node runs late
	throttle  throttle
}

// NewLoad makes one without composers.
func NewLoad() *Load {
	return &Load{starting: make(chan struct{}, max(1, runtime.GOMAXPROCS(0)/2)), throttle: throttle{watching: make(chan struct{}, 1)}}
}

func (l *Load) add(c *composer) (remove func()) {
	if l == nil {
		return func() {}
	}
	l.composers.Store(c, nil)
	c.group.Go("throttle", l.throttle.watch)
	return func() { l.composers.Delete(c) }
}

// Count returns how many composers run, and how many of them have reduced their video for lack of CPU.
func (l *Load) Count() (running, overloaded int) {
	for c := range l.composers.Range {
		running++
		if c.(*composer).level() > 0 {
			overloaded++
		}
	}
	return running, overloaded
}

// restrains reports whether a composer gives way to calls. A node's only composer does so once it is
// overloaded: it has few processes, and other programs cause short delays too.
func (l *Load) restrains(c *composer) bool {
	if l == nil {
		return false
	}
	for other := range l.composers.Range {
		if other != c {
			return true
		}
	}
	return c.level() > 0
}

// awaitStart lets one decoder start at a time for every two cores, while the node runs late. Loading ffmpeg
// costs as much as dozens of frames, so grids that start at once would delay calls. Call started when it has loaded.
func (l *Load) awaitStart(ctx context.Context, c *composer) (started func()) {
	for l.restrains(c) && l.throttle.isLate() {
		select {
		case l.starting <- struct{}{}:
			started = sync.OnceFunc(func() { <-l.starting })
			run.Timer(maxStartTime, run.LogPanic, started)
			return started
		case <-c.ending:
			return func() {}
		case <-ctx.Done():
			return func() {}
		case <-time.After(recheckPeriod):
		}
	}
	return func() {}
}

// yield precedes each frame that a composer decodes or draws. One that keeps up at full quality never waits.
func (l *Load) yield(ctx context.Context, c *composer) {
	if c.level() == 0 && c.now() < c.due.Load()+int64(minLag) || !l.restrains(c) {
		return
	}
	wait := l.throttle.reserve(time.Now())
	if wait == 0 {
		return
	}
	select {
	case <-time.After(wait):
	case <-c.ending:
	case <-ctx.Done():
	}
}
