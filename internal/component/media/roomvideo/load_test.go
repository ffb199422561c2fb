package roomvideo

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/fjord-media/fjord/internal/base/run"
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

func TestComposerYieldsWhileItOrTheNodeIsLate(t *testing.T) {
	for name, c := range map[string]struct {
		alone   bool
		level   int
		lag     time.Duration
		spacing time.Duration
		waits   bool
	}{
		"keeps up after one short delay": {spacing: lateSpacing / 2},
		"keeps up on a late node":        {spacing: lateSpacing, waits: true},
		"lags":                           {lag: minLag, spacing: lateSpacing / 2, waits: true},
		"has reduced its video":          {level: 1, spacing: lateSpacing / 2, waits: true},
		"lags alone":                     {alone: true, lag: minLag, spacing: maxSpacing},
		"is overloaded alone":            {alone: true, level: 1, spacing: maxSpacing, waits: true},
	} {
		synctest.Test(t, func(t *testing.T) {
			l, one := NewLoad(), &composer{now: func() int64 { return int64(c.lag) }, pace: pace{level: c.level}}
			l.composers.Store(one, nil)
			if !c.alone {
				l.composers.Store(&composer{}, nil)
			}
			l.throttle.spacing = c.spacing
			began := time.Now()
			l.yield(t.Context(), one)
			l.yield(t.Context(), one)
			if waited := time.Since(began); (waited > 0) != c.waits {
				t.Errorf("a composer that %s waits %v for its second frame", name, waited)
			}
		})
	}
}

func TestLoadCountsComposersAndProbesWhileOneRuns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l, c := NewLoad(), &composer{group: run.NewGroup(t.Context(), "composer", nil), pace: pace{level: 1}}
		defer func() { _ = c.group.StopAndWait(t.Context()) }()
		l.throttle.observe(time.Second)
		remove := l.add(c)
		if running, overloaded := l.Count(); running != 1 || overloaded != 1 {
			t.Errorf("%d composers, %d overloaded", running, overloaded)
		}
		time.Sleep(10 * time.Second)
		if l.throttle.isLate() {
			t.Error("no probe has noticed that the node is on time again")
		}
		remove()
		if running, _ := l.Count(); running != 0 {
			t.Errorf("%d composers after the end", running)
		}
	})
}
