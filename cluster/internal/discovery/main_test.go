package discovery

import (
	"flag"
	"testing"
	"time"

	"go.uber.org/goleak"
)

func TestMain(m *testing.M) {
	// Those tests that are marked so wait more than they compute.
	_ = flag.Set("test.parallel", "32") // the flag is there
	goleak.VerifyTestMain(m)
}

func elapsed(fn func()) time.Duration {
	start := time.Now()
	fn()
	return time.Since(start)
}
