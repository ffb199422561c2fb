package transport

import (
	"context"
	"math"
)

// tickSessions starts the ticks that fall on multiples of tickPeriod, which nearly all do. One clock
// for all sessions wakes the process once, where the runtime's timers wake it four times.
func (s *Socket) tickSessions(ctx context.Context) error {
	var due runQueue
	for {
		now, next := s.Now(), int64(math.MaxInt64)
		s.mu.RLock()
		for c := range s.sessions {
			if at := c.due.Load(); at <= now {
				due = append(due, c)
			}
			next = now - now%int64(tickPeriod) + int64(tickPeriod)
		}
		s.mu.RUnlock()
		due.run(s, now, inlineBudget)
		if next == math.MaxInt64 {
			select {
			case <-ctx.Done():
				return nil
			case <-s.opened:
			}
		} else if !s.alarm.sleep(next - s.Now()) {
			return nil
		}
	}
}
