package epmd

import (
	"sync"
	"testing"
)

func TestOnlyGoroutinesThatAcceptAreCounted(t *testing.T) {
	var a acceptor
	a.waiting.Store(maxWaiting)
	var surplus sync.WaitGroup
	for range 4 {
		surplus.Go(func() {
			for range 100_000 {
				if a.beginWaiting() || a.waiting.Load() != maxWaiting {
					t.Error("a goroutine that ends counts as waiting")
					return
				}
			}
		})
	}
	surplus.Wait()
}
