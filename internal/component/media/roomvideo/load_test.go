package roomvideo

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestDecodersWaitToStartOnlyOnALateNode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l, c := &Load{starting: make(chan struct{}, 1)}, &composer{}
		l.composers.Store(&composer{}, nil)
		expect := func(when string, decoders int, want time.Duration) {
			t.Helper()
			began := time.Now()
			for range decoders {
				l.awaitStart(t.Context(), c)
			}
			if got := time.Since(began); got != want {
				t.Errorf("%s, the last decoder waits for %v, want %v", when, got, want)
			}
		}
		expect("with spare CPU", 9, 0)
		l.throttle.observe(2 * probeLate)
		expect("after one short delay", 9, 0)
		l.throttle.observe(2 * probeLate)
		expect("on a late node", 3, 2*maxStartTime)
		time.AfterFunc(recheckPeriod/2, func() {
			for range spacingDecay {
				l.throttle.observe(0)
			}
		})
		expect("when the node recovers", 9, recheckPeriod)
	})
}
