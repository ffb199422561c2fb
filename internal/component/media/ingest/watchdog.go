package ingest

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/fjord-media/fjord/internal/base/run"
	"github.com/fjord-media/fjord/internal/component"
)

const (
	checkPeriod = 500 * time.Millisecond
	// outputTimeout leaves a margin for the promise that a problem shows within ten seconds.
	outputTimeout = 7 * time.Second
	// inputTimeout ends a session that delivers no whole frame. Battery cameras take this long to wake.
	inputTimeout = 10 * time.Second
	// lossWindow is the time over which dropped frames are compared with published ones.
	lossWindow = 4 * time.Second
)

const (
	noResponse = "the {device} has not responded"
	noPackets  = "the {device} sends no video packets"
	noKeyframe = "the {device} has sent no keyframe; set its keyframe (I-frame) interval to 2 s or less, and turn off its smart codec"
)

// Watchdog judges a source by the video that it publishes, whatever the state of the connection.
// Any goroutine may use it.
type Watchdog struct {
	device   Device
	problems *component.Problems
	redact   func(error) error

	mu      sync.Mutex
	down    bool        // the problem of the connection shows, which says more
	abort   func(error) // ends the session; nil before the first one plays
	input   time.Time   // of the latest whole frame, or of the session's start
	output  time.Time   // of the latest published frame
	waiting error       // why the latest whole frame was not published
	damage  error       // the latest fault of a packet or frame
	refusal error       // the latest packet that the library refused, of any track

	window      time.Time // its start
	passed, bad int       // frames in the window
	lossy       error     // the verdict on the previous window
}

func newWatchdog(device Device, problems *component.Problems, redact func(error) error) *Watchdog {
	now := time.Now()
	return &Watchdog{device: device, problems: problems, redact: redact, output: now, window: now}
}

// Run checks the video until ctx is done.
func (w *Watchdog) Run(ctx context.Context) error {
	return run.Every(ctx, checkPeriod, func() error { w.check(time.Now()); return nil })
}

func (w *Watchdog) check(now time.Time) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.down {
		return
	}
	if now.Sub(w.window) >= lossWindow {
		if w.lossy = nil; w.bad > w.passed/4 && w.passed > 0 {
			w.lossy = fmt.Errorf("the %s's video is dropped in part: %w", w.device, w.fault())
		}
		if w.bad == 0 && w.passed > 0 {
			w.damage, w.refusal = nil, nil
		}
		w.window, w.passed, w.bad = now, 0, 0
	}
	cause := w.fault()
	switch {
	case w.abort == nil:
		cause = w.device.Error(noResponse)
	case now.Sub(w.input) >= inputTimeout:
		w.abort(fmt.Errorf("no video for %v: %w", inputTimeout, cause))
	case w.waiting != nil && (w.damage == nil || !errors.Is(w.waiting, w.device.Error(noKeyframe))):
		cause = w.waiting
	}
	problem := w.lossy
	if now.Sub(w.output) >= outputTimeout {
		problem = fmt.Errorf("no video: %w", cause)
	}
	w.problems.Update("video", w.redact(problem))
}

// fault names both kinds, because a refused packet may or may not have been video.
func (w *Watchdog) fault() error {
	if w.damage != nil && w.refusal != nil {
		return fmt.Errorf("%w (also: %w)", w.damage, w.refusal)
	}
	return cmp.Or(w.damage, w.refusal, w.device.Error(noPackets))
}

func (w *Watchdog) locked(change func()) {
	w.mu.Lock()
	defer w.mu.Unlock()
	change()
}

// Connected starts to watch a session that plays.
func (w *Watchdog) Connected(abort func(error)) {
	w.locked(func() {
		w.down, w.abort, w.input = false, abort, time.Now()
		w.problems.Report(component.Connection, nil)
	})
	w.check(time.Now()) // a camera that has been without video keeps a problem
}

// Disconnected shows why an attempt has ended, in place of all other problems.
func (w *Watchdog) Disconnected(err error) {
	w.locked(func() {
		w.down, w.waiting, w.damage, w.refusal, w.lossy, w.bad = true, nil, nil, nil, nil, 0
		w.problems.Disconnected(err)
	})
}

// arrived notes a whole frame, and why it is not published yet, if it is not.
func (w *Watchdog) arrived(waiting error) {
	w.locked(func() {
		w.input, w.waiting = time.Now(), waiting
		if errors.Is(waiting, w.device.Error(noKeyframe)) && w.damage != nil {
			w.bad++
		}
	})
}

func (w *Watchdog) published() { w.locked(func() { w.output, w.passed = time.Now(), w.passed+1 }) }

func (w *Watchdog) dropped(err error) { w.locked(func() { w.damage, w.bad = err, w.bad+1 }) }

// Rejected notes a packet of any track that could not be read.
func (w *Watchdog) Rejected(err error) { w.locked(func() { w.refusal = err }) }
