package roomvideo

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestDecodersOfSeveralComposersStartInTurn(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l, c := &Load{starting: [2]chan struct{}{make(chan struct{}, 1), make(chan struct{}, 1)}}, &composer{}
		l.composers.Store(c, nil)
		expect := func(when string, decoders int, loading, want time.Duration) {
			t.Helper()
			began := time.Now()
			for range decoders {
				time.AfterFunc(loading, l.awaitStart(t.Context(), c, decoding))
			}
			if got := time.Since(began); got != want {
				t.Errorf("%s, the last decoder waits for %v, want %v", when, got, want)
			}
			time.Sleep(loading)
		}
		const loading = 100 * time.Millisecond
		expect("in the only composer", 9, loading, 0)
		l.composers.Store(&composer{}, nil)
		expect("beside another composer", 4, loading, 3*loading)
		expect("behind decoders without output", 3, time.Minute, 2*maxStartTime)

		defer l.awaitStart(t.Context(), c, decoding)()
		began := time.Now()
		l.awaitStart(t.Context(), c, encoding)()
		if waited := time.Since(began); waited != 0 {
			t.Errorf("an encoder waits %v for a decoder", waited)
		}
	})
}
