package sound

import (
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

func TestQueueBoundsTheRunningCodecs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var tasks sync.WaitGroup
		var running atomic.Int32
		q, began := newQueue(2), time.Now()
		for range 10 {
			tasks.Go(func() {
				q.Do(func() {
					if running.Add(1) > 2 {
						t.Error("more than two run at once")
					}
					time.Sleep(time.Second)
					running.Add(-1)
				})
			})
		}
		tasks.Wait()
		if took := time.Since(began); took != 5*time.Second {
			t.Errorf("ten turns on two CPUs took %v", took)
		}
	})
}
