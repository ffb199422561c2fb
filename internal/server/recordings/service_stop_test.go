package recordings

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestTimeForMeetingFiles(t *testing.T) {
	for _, c := range []struct{ unused, forcedAt, want time.Duration }{
		{0, time.Hour, meetingTime},
		{time.Minute, time.Hour, time.Minute + meetingTime},
		{time.Minute, 30 * time.Second, 30 * time.Second},
		{time.Minute, 0, meetingTime},
	} {
		synctest.Test(t, func(t *testing.T) {
			forced, began := make(chan struct{}), time.Now()
			defer time.AfterFunc(c.forcedAt, func() { close(forced) }).Stop()
			ctx, cancel := Ending{Unused: c.unused, Forced: forced}.meetingContext(t.Context(), meetingTime)
			defer cancel()
			<-ctx.Done()
			if got := time.Since(began); got != c.want {
				t.Errorf("%+v: the time ends after %s", c, got)
			}
		})
	}
}
