package roomvideo

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/fjord-media/fjord/internal/base/run"
	"github.com/fjord-media/fjord/internal/component"
)

const (
	// Frames wait compressed. Only maxDecoded are decoded ahead of the composer.
	maxDecoded     = 3
	maxQueued      = 2048
	maxQueuedBytes = 32 << 20
	// A decoder that is skipBacklog behind the composer skips to a keyframe, and one that is
	// maxBacklog behind is restarted.
	skipBacklog = 2 * time.Second
	maxBacklog  = 20 * time.Second
	// faultHold is how long a failure is reported after the decoder has recovered.
	faultHold = 5 * time.Second
)

var errBacklog = errors.New("ffmpeg produces no frames in time: the video is damaged, or the server's CPU is too slow")

// tile holds the frames of one track between the director, its decoder and the composer.
type tile struct {
	frameSize func(component.Frame) size
	stop      context.CancelFunc
	paint     func(box size) *image // of a placeholder, which has no decoder

	mu          sync.Mutex
	changed     sync.Cond
	queue       []component.Frame
	queuedBytes int
	chained     bool      // the next frame can be decoded without a keyframe
	sparse      bool      // only keyframes are decoded
	newest      int64     // the time of the last frame that was pushed
	pending     []int64   // times of frames that are queued or in the decoder
	hidden      int64     // the time of the last frame that is decoded, but not drawn
	busySince   time.Time // when pending was last empty
	decoded     []*image
	spare       []*image
	position    int64 // of the composer
	source      size  // of the newest keyframe
	box         size  // that the layout offers
	output      size  // of the decoder
	killDecoder context.CancelCauseFunc
	fault       error
	failed      time.Time
	delivered   time.Time
	lagging     bool // the composer does not wait for it
	shown       *image
	former      *tile // its last frame is drawn until this tile has one
}

func newTile(frameSize func(component.Frame) size, box size) *tile {
	t := &tile{frameSize: frameSize, box: box, killDecoder: func(error) {}}
	t.changed.L = &t.mu
	return t
}

// await waits for a condition, with t.mu held. It reports false if ctx ends first.
func (t *tile) await(ctx context.Context, condition func() bool) bool {
	if condition() {
		return true
	}
	defer run.OnDone(ctx, run.EndNode, func() {
		t.mu.Lock()
		defer t.mu.Unlock()
		t.changed.Broadcast()
	})()
	for ctx.Err() == nil && !condition() {
		t.changed.Wait()
	}
	return condition()
}

// push queues a frame without blocking.
func (t *tile) push(f component.Frame) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if len(t.pending) >= maxQueued || t.queuedBytes > maxQueuedBytes {
		t.killDecoder(errBacklog)
		t.dropQueued(len(t.queue))
		t.chained, t.pending = false, nil
	}
	if t.chained = t.chained && !t.sparse || f.Key; !t.chained {
		return
	}
	if f.Key {
		t.source = t.frameSize(f)
	}
	// ffmpeg needs increasing timestamps, and returns them in milliseconds.
	const ms = int64(time.Millisecond)
	f.At = max(f.At/ms*ms, t.newest+ms)
	if f.Hidden {
		t.hidden = f.At
	}
	if len(t.pending) == 0 {
		t.busySince = time.Now()
	}
	t.newest, t.pending = f.At, append(t.pending, f.At)
	t.queue, t.queuedBytes = append(t.queue, f), t.queuedBytes+f.Size()
	t.changed.Broadcast()
}

func (t *tile) dropQueued(n int) {
	for _, f := range t.queue[:n] {
		t.queuedBytes -= f.Size()
	}
	t.queue = slices.Delete(t.queue, 0, n)
}

func (t *tile) backlog() time.Duration {
	if len(t.pending) == 0 {
		return 0
	}
	// A cached keyframe is old when it arrives.
	return min(time.Duration(t.position-t.pending[0]), time.Since(t.busySince))
}

// endsBefore reports whether the tile decodes every frame, and its newest one is before a time.
func (t *tile) endsBefore(at int64) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.chained && !t.sparse && t.newest < at
}

func (t *tile) resize(box size) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.paint != nil && box != t.box {
		t.shown = t.paint(box)
	}
	t.box = box
}

// setSparse makes the tile decode only keyframes, or all frames again from the next keyframe on.
func (t *tile) setSparse(sparse bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if sparse && !t.sparse {
		t.queue = slices.DeleteFunc(t.queue, func(f component.Frame) bool {
			if !f.Key {
				t.queuedBytes -= f.Size()
				t.pending = slices.DeleteFunc(t.pending, func(at int64) bool { return at == f.At })
				t.chained = false
			}
			return !f.Key
		})
		t.changed.Broadcast()
	}
	t.sparse = sparse
}

// succeed makes the tile continue another, which no scene has from now on.
func (t *tile) succeed(former *tile) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.former = former
}

// last is the frame to draw, or nil. t.mu is held.
func (t *tile) last() *image {
	if t.shown != nil || t.former == nil {
		return t.shown
	}
	t.former.mu.Lock()
	defer t.former.mu.Unlock()
	return t.former.last()
}

// tileStatus is what the director needs to know of a tile.
type tileStatus struct {
	source, box   size
	needsKeyFrame bool
	hasFrame      bool
	fault         error
}

func (t *tile) status() tileStatus {
	t.mu.Lock()
	defer t.mu.Unlock()
	needed := !t.chained || t.source.fit(t.box) != t.output || t.backlog() > skipBacklog
	return tileStatus{
		source: t.source, box: t.box, hasFrame: t.shown != nil || len(t.decoded) > 0, fault: t.fault,
		needsKeyFrame: needed && !slices.ContainsFunc(t.queue, func(f component.Frame) bool { return f.Key }),
	}
}

// nextKeyFrame waits for the first frame of a new decoder, and chooses its output size.
func (t *tile) nextKeyFrame(ctx context.Context) (f component.Frame, output size, ok bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if !t.await(ctx, func() bool { return len(t.queue) > 0 }) {
		return f, output, false
	}
	f = t.queue[0]
	t.dropQueued(1)
	t.output = t.frameSize(f).fit(t.box)
	return f, t.output, true
}

// nextFrame waits for the next frame of a decoder. It reports false if ctx ends, or if the decoder
// has run for restartPeriod and the frame is a keyframe that needs another output size.
func (t *tile) nextFrame(ctx context.Context, started time.Time) (f component.Frame, ok bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if !t.await(ctx, func() bool { return len(t.queue) > 0 }) || ctx.Err() != nil {
		return f, false
	}
	if t.backlog() > skipBacklog {
		t.dropQueued(max(0, slices.IndexFunc(t.queue, func(f component.Frame) bool { return f.Key && f.At <= t.position })))
	}
	if f = t.queue[0]; f.Key && time.Since(started) >= restartPeriod && t.frameSize(f).fit(t.box) != t.output {
		return f, false
	}
	t.dropQueued(1)
	return f, true
}

func (t *tile) decoderStarted(kill context.CancelCauseFunc) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.killDecoder = kill
}

// decoderFailed drops what the next decoder cannot use. The last decoded frame stays.
func (t *tile) decoderFailed(fault error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	key := len(t.queue)
	for i, f := range t.queue {
		if f.Key {
			key = i
		}
	}
	t.dropQueued(key)
	t.pending = t.pending[:0]
	for _, f := range t.queue {
		t.pending = append(t.pending, f.At)
	}
	t.busySince = time.Now()
	t.chained, t.lagging, t.fault, t.failed = len(t.queue) > 0, true, fault, time.Now()
	t.changed.Broadcast()
}

// buffer returns an image to decode into.
func (t *tile) buffer(s size) *image {
	t.mu.Lock()
	defer t.mu.Unlock()
	for len(t.spare) > 0 {
		m := t.spare[0]
		if t.spare = slices.Delete(t.spare, 0, 1); m.size == s {
			return m
		}
	}
	return newImage(s)
}

// deliver adds a decoded frame, and blocks while the decoder is far enough ahead.
func (t *tile) deliver(ctx context.Context, m *image) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.pending = slices.DeleteFunc(t.pending, func(at int64) bool { return at <= m.at })
	if t.hidden != 0 && m.at <= t.hidden {
		t.spare = append(t.spare, m)
		t.changed.Broadcast()
		return
	}
	if m.at <= t.position { // it replaces all that wait
		t.spare, t.decoded = append(t.spare, t.decoded...), t.decoded[:0]
	}
	t.decoded, t.delivered = append(t.decoded, m), time.Now()
	if time.Since(t.failed) > faultHold {
		t.fault = nil
	}
	t.changed.Broadcast()
	t.await(ctx, func() bool { return len(t.decoded) < maxDecoded })
}

// seek moves the tile to a time, so that its decoder can work while the composer waits for others.
func (t *tile) seek(at int64) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.position = at
	t.takeDue()
	if t.backlog() > maxBacklog {
		t.killDecoder(errBacklog)
	}
}

func (t *tile) takeDue() {
	for len(t.decoded) > 0 && t.decoded[0].at <= t.position {
		if t.shown != nil {
			t.spare = append(t.spare, t.shown)
		}
		t.shown, t.former = t.decoded[0], nil
		t.decoded = slices.Delete(t.decoded, 0, 1)
		t.changed.Broadcast()
	}
}

// frame returns the newest frame up to the tile's position, or nil. It is valid until the next
// seek. It waits until ctx ends for frames that have arrived but are not decoded yet; after that,
// the tile cannot delay the others until it has caught up. slow says that its decoder works, but
// is behind.
func (t *tile) frame(ctx context.Context) (m *image, slow bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	current := func() bool { return len(t.pending) == 0 || t.pending[0] > t.position }
	t.await(ctx, func() bool { return t.lagging || current() })
	t.takeDue()
	t.lagging = !current() || t.fault != nil
	return t.last(), t.backlog() > skipBacklog/2 && time.Since(t.delivered) < time.Second
}
