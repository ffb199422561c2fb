package roomvideo

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/fjord-media/fjord/internal/component"
)

func TestComposerWaitsForAStalledVideo(t *testing.T) {
	const grace, at = 900 * time.Millisecond, int64(time.Hour)
	for _, c := range []struct {
		name          string
		grace         time.Duration
		arrives, want time.Duration // after the frame's time
		prepare       func(*composer, *tile)
	}{
		{name: "in time", grace: grace, arrives: time.Second, want: Delay},
		{name: "stalled", grace: grace, arrives: 1510 * time.Millisecond, want: 1520 * time.Millisecond},
		{name: "stalled for too long", grace: grace, arrives: 3 * time.Second, want: Delay + grace},
		{name: "a stream", arrives: 1510 * time.Millisecond, want: Delay},
		{name: "the first frame", grace: grace, arrives: 3 * time.Second, want: Delay, prepare: func(c *composer, _ *tile) { c.encoded = 0 }},
		{name: "only keyframes", grace: grace, arrives: 3 * time.Second, want: Delay, prepare: func(_ *composer, t *tile) { t.setSparse(true) }},
		{name: "unpublished", grace: grace, arrives: 3 * time.Second, want: Delay, prepare: func(c *composer, _ *tile) { c.show(scene{from: at + 1}) }},
	} {
		t.Run(c.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				began := time.Now()
				composer := &composer{now: func() int64 { return at + int64(time.Since(began)) }, grace: int64(c.grace), encoded: 1, end: never, pace: pace{full: smallSize()}}
				camera := newTile(func(component.Frame) size { return smallSize() }, smallSize())
				composer.show(scene{tiles: []*tile{camera}, visible: []*tile{camera}})
				camera.push(component.Frame{At: at - int64(framePeriod), Key: true})
				if c.prepare != nil {
					c.prepare(composer, camera)
				}
				defer time.AfterFunc(c.arrives, func() { camera.push(component.Frame{At: at}) }).Stop()
				if !composer.awaitTurn(t.Context(), at) || time.Since(began) != c.want {
					t.Errorf("the frame is drawn after %v, want %v", time.Since(began), c.want)
				}
				// The wait must not use up the lag that the CPU may cause.
				if composer.due.Load() != composer.now() {
					t.Errorf("the frame counts as %v late", time.Duration(composer.now()-composer.due.Load()))
				}
				time.Sleep(maxLag)
				if next := composer.next(at, false); next != at {
					t.Errorf("the composer skips %v", time.Duration(next-at))
				}
			})
		})
	}
}
