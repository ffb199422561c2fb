package budget

import (
	"bytes"
	"errors"
	"log/slog"
	"math/rand/v2"
	"strconv"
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
			l.Client("r", "cem").Charge(k, 1)
			remembered := 0
			for range l.accounts.Range {
				remembered++
			}
			if remembered != 1 {
				t.Errorf("%v: %d clients are remembered", k, remembered)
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

func TestClientsShareNoLock(t *testing.T) {
	l := NewLedger(slog.New(slog.DiscardHandler))
	defer l.lockAccount(key{"r", "ana"}, time.Now()).mu.Unlock()
	if !l.Client("r", "ben").Take(Messages) {
		t.Error("a full budget refuses a message")
	}
}

func BenchmarkPongs(b *testing.B) {
	l := NewLedger(slog.New(slog.DiscardHandler))
	clients := make([]Client, 12_000)
	for i := range clients {
		clients[i] = l.Client("r", strconv.Itoa(i))
	}
	b.ReportAllocs()
	b.RunParallel(func(pb *testing.PB) {
		for i := rand.IntN(len(clients)); pb.Next(); i++ {
			clients[i%len(clients)].Spend(Messages, 1, nil)
		}
	})
}
