package run

import (
	"testing"
	"time"
)

// The process has paused for 10 s in all, and has continued 100 s after the limit began.
func TestLongLimitGetsOnlyThePause(t *testing.T) {
	const s = time.Second
	for _, c := range []struct{ d, now, want time.Duration }{
		{20 * s, 101 * s, 19 * s},
		{300 * s, 300 * s, 10 * s},
		{300 * s, 310 * s, 0},
		{90 * s, 100 * s, wakeGrace},
	} {
		p := &pulse{begun: time.Now()}
		p.awake.Store(int64(100 * s))
		p.beat.Store(int64(c.now))
		p.lost.Store(int64(17 * s))
		l := limit{d: c.d, began: p.begun, lost: int64(7 * s)}
		if got := l.left(p, p.begun.Add(c.now)); got != c.want {
			t.Errorf("a limit of %v has %v left at %v, want %v", c.d, got, c.now, c.want)
		}
	}
}
