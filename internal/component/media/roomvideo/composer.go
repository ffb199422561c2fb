package roomvideo

import (
	"context"
	"fmt"
	"math"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/fjord-media/fjord/internal/base/run"
)

const (
	// maxLag is how much later than Delay a frame may be drawn. Beyond it, frames are skipped.
	maxLag = 1500 * time.Millisecond
	// minLag is the lag from which a composer counts as short of CPU time, although it skips nothing yet.
	minLag = 100 * time.Millisecond
	// decodeWait is how long the composer waits for decoders, and firstDecodeWait the same for
	// its first frame, when all processes are starting.
	decodeWait      = time.Second
	firstDecodeWait = 5 * time.Second
	// stallPoll is how often a composer looks for the frames of a stalled video.
	stallPoll = 20 * time.Millisecond
	// stillPeriod is how often an unchanged canvas is encoded.
	stillPeriod = 240 * time.Millisecond
	// At the end, the delayed frames are drawn within flushTime, and the processes are killed
	// after flushTimeout, which is less than component.Grace.
	flushTime    = 1200 * time.Millisecond
	flushTimeout = 2 * time.Second

	never = math.MaxInt64
)

// scene says which tiles are drawn from a time on.
type scene struct {
	from    int64
	tiles   []*tile // all that are decoded
	visible []*tile
	screen  *tile // the large one, or nil
}

// composer draws tiles and encodes the result. It runs Delay behind the room's clock, and so do
// its changes of layout. It decodes from its start on, and draws from begin to end.
type composer struct {
	program string
	format  Format
	live    bool
	stills  *Stills
	load    *Load
	now     func() int64
	emit    func(unit [][]byte, at int64)
	group   *run.Group
	ending  chan struct{} // closed when end and flushed are set
	done    chan struct{}
	err     error        // valid once done is closed
	due     atomic.Int64 // when the current frame should be drawn

	mu           sync.Mutex
	scenes       []scene // the one that is being drawn, and later ones
	pace         pace
	begin        int64
	end, flushed int64
	fault        error // of the last encoder
	failed       time.Time

	canvas  canvas
	encoder *encoder
	encoded int64 // the time of the last frame
	// grace is the longest wait for a stalled video after Delay. held is the part of the composer's
	// lag that such a wait has caused, which is no sign of an overload.
	grace, held int64
	advance     time.Duration // see Options
}

// delay is how long after its timestamp a frame is drawn, unless a video has stalled.
func (c *composer) delay() int64 { return int64(Delay - c.advance) }

func (d *director) startComposer() *composer {
	c := &composer{
		program: d.FFmpeg, format: d.Format.withDefaults(), live: d.Live, stills: &d.Stills, load: d.Load, now: d.now,
		group:  run.NewGroup(d.group.Context(), "composer", d.seat.Log()).OwnedBy(d.group.Fail),
		emit:   func(unit [][]byte, at int64) { _, _ = d.emit(unit, at) },
		ending: make(chan struct{}), done: make(chan struct{}), err: errExited, begin: never, end: never,
		pace: pace{full: smallSize(), constantSize: d.ConstantSize}, grace: int64(max(0, d.StallWait-Delay+d.Advance)), advance: d.Advance,
	}
	if d.ConstantSize {
		c.pace.full, c.pace.maxRate = c.format.size, c.format.maxRate
	}
	d.group.Go("composer", func(context.Context) error {
		defer close(c.done)
		defer c.load.add(c)()
		defer func() { _ = c.group.StopAndWait(context.Background()) }()
		c.err = c.run(c.group.Context())
		return nil
	})
	return c
}

// newTile starts a decoder, which runs until a scene without the tile is drawn.
func (c *composer) newTile(of codec) *tile {
	t := newTile(of.size, smallSize())
	ctx, stop := context.WithCancel(c.group.Context())
	t.stop = stop
	d := &decoder{tile: t, group: c.group, program: c.program, codec: of, composer: c}
	c.group.Go("decoder", func(context.Context) error { return d.run(ctx) })
	return t
}

// show adds a scene if it differs from the last, and tells the tiles their sizes. The canvas grows
// for a second video or a large one. It never shrinks again, because players stall at each change.
func (c *composer) show(s scene) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, t := range s.tiles {
		if source := t.status().source; !c.pace.constantSize && (len(s.tiles) > 1 || source.width > c.pace.full.width || source.height > c.pace.full.width) {
			c.pace.full = fullSize()
		}
	}
	for i, p := range layout(c.pace.quality().size, len(s.visible), slices.Index(s.visible, s.screen)) {
		s.visible[i].resize(p.size)
	}
	if len(c.scenes) == 0 {
		s.from = 0
	} else if last := c.scenes[len(c.scenes)-1]; slices.Equal(last.tiles, s.tiles) && slices.Equal(last.visible, s.visible) && last.screen == s.screen {
		return
	}
	c.scenes = append(c.scenes, s)
}

func (c *composer) beginAt(at int64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.begin = at
}

// finish emits the frames before end without further delay, and returns when all has stopped.
func (c *composer) finish(end int64) {
	c.setEnd(end)
	close(c.ending)
	defer run.Timer(flushTimeout, c.group.Fail, c.group.Stop).Stop()
	<-c.done
}

func (c *composer) setEnd(end int64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.end, c.flushed = end, c.now()+int64(flushTime); c.begin == never {
		c.group.Stop()
	}
}

// level is that of pace.
func (c *composer) level() int {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.pace.level
}

// problems are those of the CPU and of the encoder.
func (c *composer) problems() (slow, encoder error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if time.Since(c.failed) > faultHold {
		c.fault = nil
	}
	return c.pace.problem(), c.fault
}

// run returns an error if it cannot encode at all.
func (c *composer) run(ctx context.Context) error {
	for at := c.now() - c.delay(); ; {
		if !c.awaitTurn(ctx, at) {
			return nil
		}
		q, begin, end := c.settings()
		if at >= end {
			return c.closeEncoder()
		}
		s := c.seek(at + q.period()/2) // the nearest frame of each tile
		var slow bool
		if at >= begin {
			c.load.yield(ctx, c)
			var err error
			if slow, err = c.draw(ctx, s, q.size, at); err != nil {
				return err
			}
		}
		at = c.next(at+q.period(), slow)
	}
}

func (c *composer) settings() (q quality, begin, end int64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.pace.quality(), c.begin, c.end
}

// awaitTurn waits until a frame is to be drawn. It reports false if ctx ends first.
func (c *composer) awaitTurn(ctx context.Context, at int64) bool {
	for stalled := false; ctx.Err() == nil; {
		lag := c.now() - at - c.delay()
		wait := time.Duration(-lag)
		if stalled {
			c.held = max(c.held, min(lag, c.grace))
		}
		c.held = min(c.held, max(lag, 0))
		c.due.Store(at + c.delay() + c.held)
		// The first frame does not wait, because a move waits for that frame.
		stalled = c.encoded != 0 && lag >= 0 && lag < c.grace && c.lacks(at)
		if stalled {
			wait = min(stallPoll, time.Duration(c.grace-lag))
		} else if lag >= 0 {
			return true
		}
		select {
		case <-ctx.Done():
		case <-time.After(wait):
		case <-c.ending:
			return true
		}
	}
	return false
}

// lacks reports whether a video that is still visible has no frame from a time on. It cannot tell
// a stalled connection from a screen that does not change.
func (c *composer) lacks(at int64) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return len(c.scenes) > 0 && slices.ContainsFunc(c.scenes[len(c.scenes)-1].visible, func(t *tile) bool { return t.endsBefore(at) })
}

// next returns the time of the next frame: planned, unless the composer has to skip.
func (c *composer) next(planned int64, slow bool) int64 {
	c.mu.Lock()
	defer c.mu.Unlock()
	now := c.now()
	if c.end != never {
		const speed = int64((Delay+maxLag)/flushTime + 1)
		return max(planned, c.end-(c.flushed-now)*speed)
	}
	behind := max(c.delay()+c.held, int64(Delay)) // an advance does not reduce the lag that the CPU may cause
	earliest := now - behind - int64(maxLag)
	if now-planned > behind+int64(maxLag/3) {
		c.pace.postponeRise(now)
	}
	c.pace.observe(now, slow || planned < earliest)
	return max(planned, earliest)
}

// seek moves all tiles to a time, stops those that have left, and returns the scene.
func (c *composer) seek(at int64) (s scene) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for len(c.scenes) > 1 && c.scenes[1].from <= at {
		for _, t := range c.scenes[0].tiles {
			if !slices.Contains(c.scenes[1].tiles, t) {
				t.stop()
			}
		}
		c.scenes = slices.Delete(c.scenes, 0, 1)
	}
	if len(c.scenes) > 0 {
		s = c.scenes[0]
	}
	for _, t := range s.tiles {
		t.seek(at)
	}
	return s
}

// draw makes one frame. A tile takes its place with its first frame, so none is black.
func (c *composer) draw(ctx context.Context, s scene, canvas size, at int64) (slow bool, err error) {
	wait := decodeWait
	if c.encoded == 0 {
		wait = firstDecodeWait
	}
	limited, cancel := context.WithTimeout(ctx, wait)
	defer cancel()
	frames, screen := make([]*image, 0, len(s.visible)), -1
	for _, t := range s.visible {
		m, behind := t.frame(limited)
		if slow = slow || behind; m == nil {
			continue
		}
		if t == s.screen {
			screen = len(frames)
		}
		frames = append(frames, m)
	}
	changed := c.canvas.draw(canvas, frames, screen)
	if c.stills.offer(c.canvas.image, at); !changed && !c.live && c.encoder != nil && at-c.encoded < int64(stillPeriod) {
		return slow, nil
	}
	c.encoded = at
	return slow, c.encode(ctx, at)
}

// encode replaces an encoder that has died, unless that one has never worked.
func (c *composer) encode(ctx context.Context, at int64) (err error) {
	if c.encoder != nil && c.encoder.size != c.canvas.size {
		_ = c.closeEncoder() // the next one shows whether a fault lasts
	}
	if c.encoder == nil {
		defer c.load.awaitStart(ctx, c, encoding)()
		if c.encoder, err = startEncoder(ctx, c.group, c.program, c.canvas.size, c.format, at, c.emit); err != nil {
			return err
		}
	}
	if err = c.encoder.encode(c.canvas.image, at); err == nil || !c.encoder.emitted.Load() {
		return err
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.encoder, c.fault, c.failed = nil, fmt.Errorf("the video encoder was restarted: %w", err), time.Now()
	return nil
}

func (c *composer) closeEncoder() error {
	e := c.encoder
	if e == nil {
		return nil
	}
	c.encoder = nil
	return e.close()
}
