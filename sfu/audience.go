package sfu

import (
	"cmp"

	"github.com/fjord-media/fjord/internal/rules/grant"
	"github.com/fjord-media/fjord/sfu/internal/forward"
)

// setAudience ignores repetitions and unknown tracks.
func (m *Member) setAudience(id string, a *forward.Audience) {
	m.room.mu.Lock()
	defer m.room.mu.Unlock()
	if t := m.track(id); t != nil && forward.SetAudience(t, a) {
		m.update(change{track: t, audience: true}, byClient)
	}
}

// inAudience reports whether a track's publisher lets the peer have it.
func (r Rules) inAudience(t *Track) bool {
	records := r.Grants.Has(grant.Recorder) || r.records && !r.Grants.Has(grant.Known)
	return records || forward.InAudience(t, cmp.Or(r.Identity.Subject, r.endpoint))
}
