package transport

import "time"

// inlineBudget is how long the reader forwards media itself before it reads again. Waking a media
// goroutine costs about as much as a small room's packet. What does not fit goes to those
// goroutines, so that load spreads over the cores and overload is seen in the sessions' queues.
const inlineBudget = int64(800 * time.Microsecond)

// AllowInline lets the socket's goroutines for reads and ticks stand in for the media goroutine. The
// handler's calls stay serial, but one that waits would stop all sessions.
func (c *Session) AllowInline() { c.inline.Store(true) }

// SetLargeFanOut keeps a session on its own goroutine. The cost of its last batches does not predict a
// burst after a pause, such as the next slide of a presentation.
func (c *Session) SetLargeFanOut(large bool) { c.largeFanOut.Store(large) }

// ForbidInline overrides AllowInline for all sessions, for good.
func (s *Socket) ForbidInline() { s.noInline.Store(true) }

// ReadIfLate reads the socket if its own goroutines have had no turn for some milliseconds. A goroutine
// that forwards media calls it between batches, with a time of Now. It must hold no lock.
func (s *Socket) ReadIfLate(now int64) { s.readers.readIfLate(now) }

// runQueue holds sessions with packets to forward or a tick that is due.
type runQueue []*Session

// wake hands all sessions to their media goroutines.
func (q *runQueue) wake() {
	for _, c := range *q {
		c.wakeMedia()
	}
	q.reset()
}

// run serves the sessions that are expected to fit the budget, after it has woken the others.
func (q *runQueue) run(s *Socket, now, budget int64) {
	left, kept := budget, (*q)[:0]
	for _, c := range *q {
		if cost := c.cost.Load(); cost < left && s.servesInline(c) {
			left, kept = left-cost, append(kept, c)
		} else {
			c.wakeMedia()
		}
	}
	kept.serve(s, now, now+budget)
	q.reset()
}

// tick is run for ticks, whose cost does not follow that of a session's packets.
func (q *runQueue) tick(s *Socket, now int64) {
	kept := (*q)[:0]
	for _, c := range *q {
		if s.servesInline(c) {
			c.sets.next.Store(c.sets.control.Load())
			kept = append(kept, c)
		} else {
			c.wakeMedia()
		}
	}
	kept.serve(s, now, now+inlineBudget)
	q.reset()
}

func (s *Socket) servesInline(c *Session) bool {
	return c.inline.Load() && !c.largeFanOut.Load() && !s.noInline.Load()
}

// serve serves sessions until a deadline, and wakes the rest.
func (q *runQueue) serve(s *Socket, now, deadline int64) {
	sessions := *q
	if len(sessions) == 0 {
		return
	}
	p, _ := passes.Get().(*pass)
	sessions[0].sets.next.Load().Load()
	for i, c := range sessions {
		if now >= deadline {
			c.wakeMedia()
			continue
		}
		if i+1 < len(sessions) {
			sessions[i+1].sets.next.Load().Load()
		}
		if now = p.serve(c, now); p.full() {
			now = p.end(s, now)
		}
	}
	p.end(s, now)
	passes.Put(p)
}

func (q *runQueue) reset() {
	clear(*q)
	*q = (*q)[:0]
}

// noteCost keeps a slowly falling maximum, because cheap audio alternates with video.
func (c *Session) noteCost(took int64) {
	cost := c.cost.Load()
	c.cost.Store(max(min(took, 2*inlineBudget), cost-cost/8))
}
