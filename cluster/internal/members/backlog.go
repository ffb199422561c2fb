package members

import (
	"time"

	"github.com/fjord-media/fjord/cluster/internal/membership"
)

// ReceivesBacklog reports whether a request of another node may be one that it has given up long ago. It is for a
// node whose rooms do not span, and which therefore gets no heartbeats. A request can be handled before the
// response to a ping that was queued with it, so one from a suspect node is part of a backlog too.
func (m *View) ReceivesBacklog(from string) bool {
	now := time.Now()
	x, _ := m.Find(from) // an unknown node is no Fjord
	isSuspect := x.Fjord && x.State() == membership.Suspect
	hasResumed := now.Sub(x.ResumedAt) < membership.BacklogPeriod

	m.mu.Lock()
	defer m.mu.Unlock()
	hasWoken := m.missedTicks(now) || now.Sub(m.wokeAt) < membership.BacklogPeriod
	return isSuspect || hasResumed || hasWoken
}

// tick is called each second.
func (m *View) tick(now time.Time) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.missedTicks(now) {
		m.wokeAt = now
	}
	m.tickedAt = now
}

// missedTicks reports whether this process has been paused for so long that the others suspect it. m.mu is held.
func (m *View) missedTicks(now time.Time) bool {
	return !m.tickedAt.IsZero() && now.Sub(m.tickedAt) > membership.SuspectAfter
}
