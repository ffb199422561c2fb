package gcpace

import (
	"context"
	"runtime"
	"runtime/debug"
	"runtime/metrics"
	"slices"
	"testing"
	"testing/synctest"
	"time"
)

const mb = 1 << 20

func TestTargetFollowsTheRateOfAllocation(t *testing.T) {
	for _, test := range []struct {
		name            string
		live, perSecond uint64
		want            int
	}{
		{"forwarding", 10 * mb, mb, 50},
		{"joins", 10 * mb, 2 * mb, 300},
		{"joins beside a larger heap", 40 * mb, 50 * mb, 160},
		{"joins beside a large heap", 200 * mb, 500 * mb, 50},
	} {
		p, h, got := pacer{}, heap{live: test.live}, 0
		for range time.Minute / period {
			h.allocated += test.perSecond / uint64(time.Second/period)
			got = p.target(h)
		}
		if got != test.want {
			t.Errorf("%s: %d, want %d", test.name, got, test.want)
		}
		for range 3 * time.Second / period {
			got = p.target(h)
		}
		if got != usual {
			t.Errorf("3 s after %s: %d", test.name, got)
		}
	}
}

var garbage []byte

func targetInForce() uint64 {
	sample := []metrics.Sample{{Name: "/gc/gogc:percent"}}
	metrics.Read(sample)
	return sample[0].Value.Uint64()
}

func TestABurstRaisesTheTargetUnlessTheOperatorHasSetIt(t *testing.T) {
	for setting, want := range map[string][]uint64{"": {300, 50, 300, 50}, "77": {77, 77, 77, 77}} {
		t.Setenv("GOGC", setting)
		before := debug.SetGCPercent(77)
		synctest.Test(t, func(t *testing.T) {
			var got []uint64
			note := func(after time.Duration) {
				time.Sleep(after)
				synctest.Wait()
				got = append(got, targetInForce())
			}
			Starting()
			note(0)
			ctx, stop := context.WithCancel(t.Context())
			defer stop()
			go func() { _ = Run(ctx) }()
			note(0)
			garbage = make([]byte, 20*mb)
			garbage = nil
			runtime.GC()
			note(period)
			if note(time.Minute); !slices.Equal(got, want) {
				t.Errorf("GOGC=%q: at the start, after it, in a burst and later: %v, want %v", setting, got, want)
			}
			if kept := readHeap().resident; setting == "" && kept > 10*mb {
				t.Errorf("the process keeps %d bytes after the burst", kept)
			}
		})
		debug.SetGCPercent(before)
	}
}
