package roomrecord

import (
	"maps"
	"slices"
	"time"

	"github.com/fjord-media/fjord/internal/rules/admit"
)

// Restore fills an empty record from a disk.
func (e *Edit) Restore(stored *Stored) {
	e.Clock.Witness(stored.Clock)
	e.Merge(stored.Update)
	e.restoredAt = e.Now
	for id, p := range stored.times {
		state := e.peers[id]
		if state != nil {
			state.Since = e.past(p.since)
		}
		if state != nil && p.connected {
			state.restoredAt, e.cutUntil = e.Now, e.Now.Add(admit.Grace)
			e.reindex(state)
		}
	}
	e.absorbed, e.transient = stored.header.Absorbed, stored.header.Transient
	e.tokens.Merge(stored.header.Tokens)
	e.touched, e.resumedAt = e.past(max(stored.header.Ended, stored.header.PeerlessSince)), e.Now
	e.Effects.Wake = time.Time{}
	if e.lapsed = !e.Persistent(e.Now) && e.Persistent(e.ExpiryTime()); e.lapsed {
		e.wake(e.Now.Add(lagCheck))
	}
	e.planTimers(slices.Collect(maps.Keys(e.peers)))
	if e.saved = stored.saved; e.saved.digests != nil {
		e.saved.extent, e.saved.deleted = e.extent(e.ExpiryTime()), e.Deleted.At
	}
}

// past converts a stored time. It is now for 0, and for a time that a wrong clock has written.
func (e *Edit) past(milliseconds int64) time.Time {
	if at := time.UnixMilli(milliseconds); milliseconds != 0 && at.Before(e.Now) {
		return at
	}
	return e.Now
}
