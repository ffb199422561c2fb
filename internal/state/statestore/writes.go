package statestore

import (
	"fmt"
	"time"

	"github.com/fjord-media/fjord/internal/base/run"
)

// hangLimit is how long a commit may take before the disk counts as failed, and not as slow.
const hangLimit = 10 * time.Second

// Writes describes the commits that have ended since the start.
type Writes struct {
	Attempts, Failures uint64
	Took               time.Duration
	// Failure is that of the last attempt, or says that the present one hangs.
	Failure error
}

func (w *Writes) count(took time.Duration, err error) {
	w.Attempts++
	w.Took += took
	if w.Failure = err; err != nil {
		w.Failures++
	}
}

// Writes does not wait for the disk.
func (s *Store) Writes() Writes {
	if s == nil {
		return Writes{}
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	w := s.writes
	if s.writing != nil && run.Silence(s.began) >= hangLimit {
		w.Failure = fmt.Errorf("the disk has not finished a write to %s within %s", s.path, hangLimit)
	}
	return w
}
