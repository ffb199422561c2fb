//go:build bench && linux

package latency

import (
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/fjord-media/fjord/internal/testkit/wait"
)

var epoch = time.Now()

// now is in milliseconds. Senders and receivers share this clock, because they are in one process.
func now() float64 { return float64(time.Since(epoch)) / 1e6 }

const stampSize = 12

// stamp is a payload of at least a size, which begins with the time.
func stamp(size int) string {
	return fmt.Sprintf("%0*.3f", stampSize, now()) + strings.Repeat("x", max(0, size-stampSize))
}

// age is the milliseconds since a stamp. A damaged one counts as lost.
func age(stamp string) float64 {
	at, err := strconv.ParseFloat(stamp[:min(len(stamp), stampSize)], 64)
	if err != nil {
		return math.Inf(1)
	}
	return now() - at
}

// repeat calls fn at a rate, catches up after a delay, and returns the number of calls.
func repeat(hz, seconds float64, fn func(i int)) int {
	began, n := time.Now(), int(hz*seconds)
	for i := range n {
		time.Sleep(time.Until(began.Add(time.Duration(float64(i) / hz * float64(time.Second)))))
		fn(i)
	}
	return n
}

// each runs up to 16 calls at once, and waits for all.
func each(n int, fn func(i int)) {
	var calls sync.WaitGroup
	slots := make(chan struct{}, 16)
	for i := range n {
		slots <- struct{}{}
		calls.Go(func() {
			defer func() { <-slots }()
			fn(i)
		})
	}
	calls.Wait()
}

func within(limit time.Duration, met func() bool) bool {
	_, ok := wait.PollFor(limit, 5*time.Millisecond, met)
	return ok
}

// collector takes delays from the receivers' goroutines.
type collector struct {
	mu   sync.Mutex
	list delays
}

func (c *collector) add(ms float64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.list = append(c.list, ms)
}

func (c *collector) count() int {
	c.mu.Lock()
	defer c.mu.Unlock()
	return len(c.list)
}

// await returns n delays. Those of events that have not arrived within the limit are infinite.
func (c *collector) await(n int, limit time.Duration) delays {
	within(limit, func() bool { return c.count() >= n })
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.Concat(c.list, slices.Repeat(delays{math.Inf(1)}, max(0, n-len(c.list))))
}

// delays are in milliseconds.
type delays []float64

func (d delays) median() float64 { return quantile(d, 0.5) }
func (d delays) p95() float64    { return quantile(d, 0.95) }

func (d delays) finite() delays {
	return slices.DeleteFunc(slices.Clone(d), func(ms float64) bool { return math.IsInf(ms, 1) })
}

func (d delays) percentArrived() float64 { return percent(len(d.finite()), len(d)) }

func percent(part, whole int) float64 { return 100 * float64(part) / float64(whole) }

func quantile(list []float64, q float64) float64 {
	if len(list) == 0 {
		return math.NaN()
	}
	return slices.Sorted(slices.Values(list))[min(int(q*float64(len(list))), len(list)-1)]
}
