package lowpriority

import (
	"os"
	"runtime"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

// Time is counted in finished functions, so a slow or busy machine cannot fail the test.
func TestAReaderDoesNotWaitForAllBulkWork(t *testing.T) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1))
	r, w, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	defer r.Close()
	defer w.Close()
	var q Queue
	var finished atomic.Int64
	var request, stop atomic.Bool
	var workers sync.WaitGroup
	defer workers.Wait()
	defer stop.Store(true)
	var sentAt atomic.Int64
	for range 30 {
		workers.Go(func() {
			for !stop.Load() {
				q.Do(func() {
					spin(timeSlice / 4)
					if n := finished.Add(1); request.Swap(false) {
						sentAt.Store(n)
						_, _ = w.Write([]byte{1})
					}
				})
			}
		})
	}
	var waits []int64
	for range 21 {
		request.Store(true)
		if _, err := r.Read(make([]byte, 1)); err != nil {
			t.Fatal(err)
		}
		waits = append(waits, finished.Load()-sentAt.Load())
	}
	// Two time slices have 8 functions, and the 10 ms between the runtime's own polls have 40.
	slices.Sort(waits)
	if waits[len(waits)/2] > 8 {
		t.Errorf("the reader waited for %v functions", waits)
	}
}

func TestEachCPURunsOneFunction(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var q Queue
		var started atomic.Int64
		cpus, end := int64(runtime.GOMAXPROCS(0)), make(chan struct{})
		for range 3 * cpus {
			go func() {
				defer func() { _ = recover() }()
				q.Do(func() {
					started.Add(1)
					<-end
					panic("a panic must free the CPU too")
				})
			}()
		}
		synctest.Wait()
		if started.Load() != cpus {
			t.Errorf("%d functions run on %d CPUs", started.Load(), cpus)
		}
		close(end)
		synctest.Wait()
		if started.Load() != 3*cpus {
			t.Errorf("%d of %d functions have run", started.Load(), 3*cpus)
		}
	})
}

func TestBulkWorkContinuesWithoutIdleTime(t *testing.T) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1))
	var q Queue
	var finished atomic.Int64
	go func() {
		for range 20 {
			q.Do(func() { spin(timeSlice) })
			finished.Add(1)
		}
	}()
	for end := time.Now().Add(time.Minute); finished.Load() < 20; {
		if time.Now().After(end) {
			t.Fatalf("%d of 20 functions have run beside a goroutine that never waits", finished.Load())
		}
	}
}

func spin(d time.Duration) {
	for began := time.Now(); time.Since(began) < d; {
		continue
	}
}
