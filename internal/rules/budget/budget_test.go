package budget

import (
	"bytes"
	"errors"
	"log/slog"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

func TestEachBudgetHasItsBurstAndRate(t *testing.T) {
	for k := range kinds {
		synctest.Test(t, func(t *testing.T) {
			var log bytes.Buffer
			l, began, limit := NewLedger(slog.New(slog.NewTextHandler(&log, nil))), time.Now(), budgets[k].Limit
			if l.Client("r", "ana").Spend(k, limit.Burst, nil); time.Since(began) > 0 || log.Len() > 0 {
				t.Errorf("%v: the burst is slowed", k)
			}
			for range 100 { // longer than sweepPeriod
				l.Client("r", "ana").Spend(k, limit.Rate, nil)
				l.Client("r", "ben").Spend(k, 1, nil)
			}
			counts := map[string]int64{}
			if l.AddCounts(counts); time.Since(began) != 100*time.Second || counts[k.String()] != 100 || strings.Count(log.String(), "\n") != 1 {
				t.Errorf("%v: took %v, with %v and the log %s", k, time.Since(began), counts, &log)
			}
			time.Sleep(time.Hour)
			if l.Client("r", "cem").Charge(k, 1); len(l.accounts) != 1 {
				t.Errorf("%v: %d clients are remembered", k, len(l.accounts))
			}
		})
	}
}

func TestConcurrentRequestsAreRefused(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := NewLedger(slog.New(slog.DiscardHandler)).Client("r", "ana")
		var refused atomic.Int64
		var requests sync.WaitGroup
		for range 1000 {
			requests.Go(func() {
				if errors.Is(c.Admit(t.Context(), Joins), ErrExceeded) {
					refused.Add(1)
				}
			})
			synctest.Wait()
		}
		if requests.Wait(); refused.Load() != 1000-65 {
			t.Errorf("%d are refused", refused.Load())
		}
		if err := c.Admit(t.Context(), Joins); err != nil {
			t.Errorf("the refusals have used the budget: %v", err)
		}
	})
}

func TestRoomWaitsAtMostTwoSeconds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		room := NewLedger(slog.New(slog.DiscardHandler)).Room("r")
		room.Charge(RoomUpdates, 100*budgets[RoomUpdates].Rate)
		if got := room.Delay(RoomUpdates); got != 2*time.Second {
			t.Errorf("waits %v", got)
		}
	})
}
