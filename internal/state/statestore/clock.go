package statestore

import (
	"encoding/json"
	"log/slog"
	"sync"
	"time"
)

// A node cannot tell a long stop from a clock that is ahead. So after a large step forward, what it
// stores expires by the earlier time until the new one has lasted for settleTime.
const (
	// settleTime is also the size of such a step, so nothing that has begun since is older than the lag.
	settleTime = 10 * time.Minute
	// minSetBack is the least step backward that counts. Tokens tolerate smaller offsets.
	minSetBack = time.Minute
	// setBackMemory is how long after a step backward one forward counts as its correction.
	setBackMemory = 24 * time.Hour
	// clockSavePeriod is the least time between two records. They cause no commit of their own.
	clockSavePeriod = time.Minute
)

// clockGroup has one record, a storedClock.
const clockGroup = "time"

// storedClock has Unix milliseconds.
type storedClock struct {
	Time int64 // the time of day less the lag
	// SetBack is by how much the clock has gone back, at SetBackAt by the new time. 0: it has not.
	SetBack   int64 `json:",omitzero"`
	SetBackAt int64 `json:",omitzero"`
}

// clock follows the time of day across restarts.
type clock struct {
	log *slog.Logger

	mu sync.Mutex
	storedClock
	anchor     time.Time // the monotonic reading that belongs to Time
	jumpedAt   time.Time // zero: there is no lag
	savedAt    time.Time
	correction time.Duration // that nothing has taken yet
}

// observe compares the time of day with the expected one, and returns the lag. c.mu is held.
func (c *clock) observe() time.Duration {
	now := time.Now()
	wall := now.UnixMilli()
	step := time.Duration(wall-c.Time)*time.Millisecond - now.Sub(c.anchor)
	setBack := time.Duration(c.SetBack) * time.Millisecond
	switch {
	case c.Time == 0:
	case step <= -minSetBack:
		c.log.Warn("The clock has gone back, so it is wrong now or was ahead. Synchronize the clocks", "by", -step.Truncate(time.Second))
		c.SetBack, c.SetBackAt, c.savedAt = (setBack - step).Milliseconds(), wall, time.Time{}
	case setBack > 0 && step >= setBack-minSetBack/2:
		c.Time += c.SetBack
		c.SetBack, c.SetBackAt, c.savedAt, c.correction = 0, 0, time.Time{}, step
		return c.observe()
	case step > settleTime && c.jumpedAt.IsZero():
		c.log.Info("The clock is ahead of the last stored time, after a long stop or because it is wrong. Stored rooms and events expire in 10 minutes at the earliest",
			"by", step.Truncate(time.Second))
		c.jumpedAt = now
		return step
	case step > settleTime && now.Sub(c.jumpedAt) < settleTime:
		return step
	case setBack > 0 && wall-c.SetBackAt > setBackMemory.Milliseconds():
		c.SetBack, c.SetBackAt = 0, 0
	}
	c.Time, c.anchor, c.jumpedAt = wall, now, time.Time{}
	return 0
}

// record returns what the file is to have, or nil unless that is due or forced.
func (c *clock) record(force bool) []byte {
	c.mu.Lock()
	defer c.mu.Unlock()
	lag := c.observe()
	if !force && !c.savedAt.IsZero() && time.Since(c.savedAt) < clockSavePeriod {
		return nil
	}
	c.savedAt = time.Now()
	stored := c.storedClock
	stored.Time = c.savedAt.Add(-lag).UnixMilli()
	text, _ := json.Marshal(stored) // it has only numbers
	return text
}

func (s *Store) restoreClock() {
	s.clock.log, s.clock.anchor = s.log, time.Now()
	text, _ := s.Get(Clock, clockGroup, "")        // the start has verified the file
	_ = json.Unmarshal(text, &s.clock.storedClock) // without a record, the clock is taken to be right
	s.Lag()
}

// saveClock adds the clock's record to a batch. s.mu is held.
func (s *Store) saveClock(b batch, force bool) {
	if record := s.clock.record(force); record != nil {
		b.of(groupKey{Clock, clockGroup}).records[""] = record
	}
}

// Lag is to be subtracted from the time of day before anything stored is deleted because of its age.
// It is 0 except for settleTime after a step forward, and does not block.
func (s *Store) Lag() time.Duration {
	if s == nil {
		return 0
	}
	s.clock.mu.Lock()
	defer s.clock.mu.Unlock()
	return s.clock.observe()
}

// ExpiryTime is the time of day less the Lag.
func (s *Store) ExpiryTime() time.Time { return time.Now().Add(-s.Lag()) }

// ClockBehind reports whether the clock has gone back and may be wrong.
func (s *Store) ClockBehind() bool {
	if s == nil {
		return false
	}
	s.clock.mu.Lock()
	defer s.clock.mu.Unlock()
	s.clock.observe()
	return s.clock.SetBack > 0
}

// TakeCorrection returns, once, the step forward that has ended ClockBehind.
func (s *Store) TakeCorrection() (step time.Duration) {
	if s == nil {
		return 0
	}
	s.clock.mu.Lock()
	defer s.clock.mu.Unlock()
	step, s.clock.correction = s.clock.correction, 0
	return step
}
