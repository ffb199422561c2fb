// Package seed gives tests random numbers that can be replayed. It imports
// only the standard library, so the tests of every package can use it.
package seed

import (
	"math/rand/v2"
	"os"
	"strconv"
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
