package mixed

import (
	"math/rand/v2"
	"strings"
	"time"
)

// contains says whether a line has one of the words.
func contains(line string, words ...string) bool {
	for _, w := range words {
		if strings.Contains(line, w) {
			return true
		}
	}
	return false
}

// containsAll says whether a line has all of the words.
func containsAll(line string, words ...string) bool {
	for _, w := range words {
		if !strings.Contains(line, w) {
			return false
		}
	}
	return true
}

// upTo is a random duration below the limit.
func upTo(random *rand.Rand, limit time.Duration) time.Duration {
	return time.Duration(random.Int64N(int64(limit)))
}
