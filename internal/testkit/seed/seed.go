// Package seed gives tests random numbers that can be replayed. It imports
// only the standard library, so the tests of every package can use it.
package seed

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"os"
	"strconv"
	"strings"
	"sync"
	"testing"
)

// Rand returns a generator that is safe for concurrent use. Its seed is
// FJORD_SEED if that is set, random with FJORD_SOAK=1, and otherwise 1.
// The test's log names the seed.
func Rand(t testing.TB) *rand.Rand {
	t.Helper()
	seed := uint64(1)
	if text := os.Getenv("FJORD_SEED"); text != "" {
		var err error
		if seed, err = strconv.ParseUint(text, 10, 64); err != nil {
			t.Fatalf("FJORD_SEED: %v", err)
		}
	} else if os.Getenv("FJORD_SOAK") == "1" {
		seed = rand.Uint64()
	}
	t.Logf("replay with FJORD_SEED=%d", seed)
	return rand.New(&lockedSource{source: rand.NewPCG(seed, 0)})
}

// List returns the seeds of a test that runs once for each: those in FJORD_SEED, such as "7 20-29". Without
// that variable, they are 1 to short, or with FJORD_SOAK=1 long consecutive ones from a random start.
// If long is 0, the test has no long form.
func List(t testing.TB, short, long int) (seeds []uint64) {
	t.Helper()
	text := cmp.Or(os.Getenv("FJORD_SEED"), fmt.Sprint("1-", short))
	if os.Getenv("FJORD_SEED") == "" && os.Getenv("FJORD_SOAK") == "1" && long > 0 {
		first := rand.IntN(1e9)
		text = fmt.Sprint(first, "-", first+long-1)
	}
	for field := range strings.FieldsSeq(text) {
		from, to, _ := strings.Cut(field, "-")
		first, err := strconv.ParseUint(from, 10, 63)
		last, errLast := strconv.ParseUint(cmp.Or(to, from), 10, 63)
		if err != nil || errLast != nil || last < first {
			t.Fatalf("FJORD_SEED: %q is neither a number nor a range such as 20-29", field)
		}
		for seed := first; seed <= last; seed++ {
			seeds = append(seeds, seed)
		}
	}
	if len(seeds) == 0 {
		t.Fatalf("FJORD_SEED is %q, which names no seed", text)
	}
	return seeds
}

type lockedSource struct {
	mu     sync.Mutex
	source rand.Source
}

// Uint64 implements rand.Source.
func (s *lockedSource) Uint64() uint64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.source.Uint64()
}
