package transport

import (
	"context"
	"math"
	"time"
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
		due.tick(s, now)
		s.readers.balance(s, now)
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

// tickIfDue calls the handler's Tick, and schedules the next one.
func (c *Session) tickIfDue(now int64, connected bool) {
	due := c.due.Load()
	if now >= due {
		c.expireRoutes()
		c.handler.Tick(now)
	}
	next := c.nextTick(now, c.currentPeriod(now, connected))
	if (now >= due || next < due) && c.due.CompareAndSwap(due, next) && next%int64(tickPeriod) != 0 { // else see tickSessions
		c.timer.Reset(time.Duration(next - now))
	}
}

// currentPeriod is the time between ticks at present.
func (c *Session) currentPeriod(now int64, connected bool) time.Duration {
	if now-c.heard.Load() > idleAfter || !connected {
		return idlePeriod
	}
	period := tickPeriod
	if n := c.period.Load(); n > 0 {
		period = time.Duration(n)
	}
	if now-c.media < idleAfter {
		return min(period, max(c.sendingPeriod, tickPeriod))
	}
	return period
}

// nextTick is when a tick comes that falls on a multiple of the period, as those of all
// sessions: one timer of the process wakes them all. Those that tick rarely take turns.
func (c *Session) nextTick(now int64, period time.Duration) int64 {
	return now + int64(period) - (now+c.turn)%int64(period)
}

// SetPeriod changes the time between ticks; 0: the usual one. It is not longer than that
// while the client sends media, unless SetSendingPeriod allows it.
func (c *Session) SetPeriod(d time.Duration) { c.period.Store(int64(d)) }

// SetSendingPeriod is the longest time between ticks while the client sends media; 0: the usual one.
// It runs on the media goroutine.
func (c *Session) SetSendingPeriod(d time.Duration) { c.sendingPeriod = d }

// TickSoon makes the next tick come within the usual period. Any goroutine may call it.
func (c *Session) TickSoon() { c.due.Store(c.socket.Now()) }
