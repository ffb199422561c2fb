package wait_test

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/fjord-media/fjord/internal/testkit/wait"
)

// recorder keeps the failure instead of ending the test.
type recorder struct {
	testing.TB
	failure string
}

func (r *recorder) Fatalf(format string, args ...any) { r.failure = fmt.Sprintf(format, args...) }

func TestFor(t *testing.T) {
	for _, c := range []struct {
		after, want time.Duration
		failure     string
	}{
		{0, 0, ""},
		{59 * time.Second, 59 * time.Second, ""},
		{time.Hour, wait.Timeout, "ready: not within 1m0s"},
	} {
		synctest.Test(t, func(t *testing.T) {
			r, begin := &recorder{TB: t}, time.Now()
			took := wait.For(r, "ready", func() bool { return time.Since(begin) >= c.after })
			if took < c.want || took > c.want+20*time.Millisecond || r.failure != c.failure {
				t.Errorf("true after %s: took %s, failure %q", c.after, took, r.failure)
			}
		})
	}
}

func TestReceive(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, c := &recorder{TB: t}, make(chan int, 1)
		time.AfterFunc(59*time.Second, func() { c <- 7 })
		if got := wait.Receive(r, "a number", c); got != 7 || r.failure != "" {
			t.Errorf("got %d, failure %q", got, r.failure)
		}
		if wait.Receive(r, "a number", c); r.failure != "a number: not within 1m0s" {
			t.Errorf("without a value: failure %q", r.failure)
		}
	})
}
