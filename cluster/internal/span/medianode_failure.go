package span

import (
	"context"
	"time"

	"github.com/fjord-media/fjord/internal/base/run"
)

// partRetry is the time from a panic in a part's reconciliation to the next scheduled one.
const partRetry = 5 * time.Second

// failPart follows a panic in a part's reconciliation. A local room that no longer follows the replica would
// ignore removals and its own deletion, so it ends, and its clients reconnect. The room's record stays.
func (s *mediaNode) failPart(ctx context.Context, p *part) {
	if s.interruptFailedPart(p) {
		s.endLocalRoom(ctx, p)
	}
}

// interruptFailedPart reports false for a part that has ended already.
func (s *mediaNode) interruptFailedPart(p *part) bool {
	s.mu.Lock()
	defer s.mu.Unlock()

	if s.parts[p.id] != p {
		return false
	}

	s.pausePart(p)
	_ = run.Item("room", string(p.id), func() { s.interrupt(p) })

	return true
}

// pausePart keeps the events of a failing local room from scheduling its part again at once. s.mu is held.
func (s *mediaNode) pausePart(p *part) {
	if !p.paused {
		p.paused = true
		run.Timer(partRetry, nil, func() { s.retryPart(p) })
	}
}

// noteCrash pauses a part whose local room crashes again soon after its creation. s.mu is held.
func (s *mediaNode) noteCrash(p *part) {
	if time.Since(p.crashedAt) < partRetry {
		s.pausePart(p)
	}
	p.crashedAt = time.Now()
}

// endLocalRoom does each step even if the bug is in another.
func (s *mediaNode) endLocalRoom(ctx context.Context, p *part) {
	p.work.Lock()
	defer p.work.Unlock()

	id := string(p.id)
	_ = run.Item("room", id, p.components.reset)
	_ = run.Item("room", id, func() { s.opts.Relay.Share(id, nil) })
	_ = run.Item("room", id, func() { _ = s.opts.Local.Delete(ctx, p.id) }) // if it is there
}

// retryPart schedules a failed part, or forgets it if its room has been deleted.
func (s *mediaNode) retryPart(p *part) {
	s.mu.Lock()
	defer s.mu.Unlock()

	p.paused = false
	p.scheduled = false

	_, exists := s.replica.Home(p.id)
	unused := len(p.joining)+p.requests == 0 && !s.opts.Local.Has(p.id)
	if !exists && unused && s.parts[p.id] == p {
		delete(s.parts, p.id)
		return
	}

	s.schedule(p.id)
}
