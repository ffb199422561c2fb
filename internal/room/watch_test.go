package room

import (
	"context"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

func TestAwait(t *testing.T) {
	const change, limit = 70 * time.Millisecond, time.Second
	for name, c := range map[string]struct {
		woken ID
		after time.Duration
		holds bool
		took  time.Duration
	}{
		"a change wakes it":                {"r", change, true, change},
		"a room elsewhere is read again":   {"other", change, true, 127 * time.Millisecond},
		"it reads once more at the limit":  {"other", limit - time.Millisecond, true, limit},
		"it gives up on an unchanged room": {"r", 2 * limit, false, limit},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				var waiters Waiters
				var changed atomic.Bool
				defer time.AfterFunc(c.after, func() {
					changed.Store(true)
					waiters.Wake(c.woken)
				}).Stop()

				began := time.Now()
				holds := Await(t.Context(), limit, func(ctx context.Context) bool {
					waiters.Add(ctx, "r")
					return changed.Load()
				})
				if took := time.Since(began); holds != c.holds || took != c.took {
					t.Errorf("%v after %v, want %v after %v", holds, took, c.holds, c.took)
				}

				synctest.Wait()
				if len(waiters.byRoom) > 0 {
					t.Errorf("waiters are left: %v", waiters.byRoom)
				}
			})
		})
	}
}
