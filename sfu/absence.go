package sfu

import (
	"cmp"
	"slices"
	"time"

	"github.com/fjord-media/fjord/internal/base/run"
	"github.com/fjord-media/fjord/sfu/internal/connection"
	"github.com/fjord-media/fjord/sfu/internal/forward"
)

// An endpoint that changes its connection or its node is absent for a moment. Websocket clients are
// not notified: they keep its m-lines, and its next tracks continue the former ones (roster.go).
// Other endpoints see it leave and join, but their taps may continue (TapOptions.Continue).
const (
	// absenceLimit is how long an endpoint may be absent.
	absenceLimit = 15 * time.Second
	// republishLimit is how long it has after its return to publish its tracks again.
	republishLimit = connection.RepublishLimit
)

// absence lasts until the endpoint has returned and republishLimit has passed. Room.mu guards it.
type absence struct {
	tracks   []TrackInfo // not published again yet
	reported []TrackInfo // those of them that RoomOptions.Events has not seen removed
	returned bool
	reason   string // why it has left, if it does not return
	since    time.Time
	timer    *time.Timer
	taps     forward.Waiting
}

// endpointAbsent replaces EndpointRemoved for websocket clients.
type endpointAbsent struct{ Endpoint EndpointInfo }

// absenceEnded says that no more of an endpoint's former tracks will return.
type absenceEnded struct{ ID, reason string }

func (endpointAbsent) notice() {}
func (absenceEnded) notice()   {}

// Retire ends the peer's session, and tells the room that its client will join again, here or on
// another node. Close must follow.
func (p *Peer) Retire() { p.room.retireWith(p, nil) }

// retireSession makes a peer absent if it has a session whose client joins again.
func (r *Room) retireSession(p *Peer) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.retireSessionLocked(p)
}

func (r *Room) retireSessionLocked(p *Peer) {
	if m := r.member(p.id); m != nil {
		if s, ok := m.endpoint.(*session); ok && s.peer == p && s.join.Rejoins {
			m.retireLocked()
		}
	}
}

// Retire is Leave for an endpoint that may return.
func (m *Member) Retire() {
	m.room.mu.Lock()
	defer m.room.mu.Unlock()
	m.retireLocked()
}

func (m *Member) retireLocked() {
	r, id := m.room, m.info.ID
	returns := r.expected[id] || r.expected == nil && m.info.Type == TypeWebRTC
	if m.flushUpdates(); m.gone || m.hidden() || !returns {
		m.leaveLocked(nil)
		return
	}
	a := r.absent[id]
	if a == nil {
		a = &absence{}
		r.absent[id] = a
	}
	a.returned, a.since, m.retired = false, time.Now(), true
	a.reason = cmp.Or(m.reason, reasonNodeLost)
	r.limitAbsence(id, absenceLimit)
	tracks := m.remove()
	for o := range r.everyone() {
		if o.keepsAbsent() {
			o.endpoint.Notify(endpointAbsent{m.info})
		} else {
			o.endpoint.Notify(EndpointRemoved{ID: id, Tracks: tracks, absent: true})
		}
	}
	for _, t := range tracks {
		a.taps.Retire(t)
		if a.tracks = append(a.tracks, forward.Info(t)); !m.isShadow() {
			a.reported = append(a.reported, forward.Info(t))
		}
	}
	m.changed()
	m.endpoint.Evicted(nil)
}

// keepsAbsent is false for WHIP, WHEP, agents, components and remote endpoints.
func (m *Member) keepsAbsent() bool {
	s, ok := m.endpoint.(*session)
	return ok && s.join.Rejoins
}

func (r *Room) limitAbsence(id string, limit time.Duration) {
	a := r.absent[id]
	if a.timer != nil {
		a.timer.Stop()
	}
	var timer *time.Timer
	timer = run.Timer(limit, r.crash, func() {
		r.mu.Lock()
		defer r.mu.Unlock()
		if r.absent[id] == a && a.timer == timer {
			r.endAbsence(id)
		}
	})
	a.timer = timer
}

// noteReturn is called when an endpoint joins. r.mu is held.
func (r *Room) noteReturn(id string) {
	if a := r.absent[id]; a != nil {
		a.returned = true
		r.limitAbsence(id, republishLimit)
	}
}

// continueTaps precedes the notice of new tracks, so that a reader which gets it knows that it has them. r.mu is held.
func (m *Member) continueTaps(added []*Track) {
	if a := m.room.absent[m.info.ID]; a != nil {
		a.taps.Continue(added, m.Now())
	}
}

// notePublished is called when a member publishes a track. r.mu is held.
func (m *Member) notePublished(t *Track) {
	a := m.room.absent[m.info.ID]
	if a == nil {
		return
	}
	same := func(o TrackInfo) bool { return o.ID == t.ID() }
	if at := slices.IndexFunc(a.reported, same); at >= 0 && (a.reported[at].MutedBy != t.MutedBy() || !forward.SameJSON(a.reported[at].Metadata, t.Metadata())) {
		m.report(TrackMetadataUpdated{Endpoint: m.info.ID, Track: forward.Info(t)})
	}
	if a.tracks = slices.DeleteFunc(a.tracks, same); !m.isShadow() {
		a.reported = slices.DeleteFunc(a.reported, same)
	}
}

// endAbsence tells everybody what has not returned. r.mu is held.
func (r *Room) endAbsence(id string) {
	a := r.absent[id]
	if a == nil {
		return
	}
	a.timer.Stop()
	a.taps.Continue(nil, 0)
	delete(r.absent, id)
	r.noteInDirectory(absenceEnded{ID: id})
	hasDeparted := !a.returned && isDeliberate(a.reason)
	for m := range r.everyone() {
		_, isSession := m.endpoint.(*session)
		switch {
		case m.keepsAbsent():
			m.endpoint.Notify(absenceEnded{ID: id, reason: a.reason})
		case hasDeparted && !isSession:
			m.endpoint.Notify(EndpointDeparted{ID: id})
		}
	}
	for _, t := range a.reported {
		r.events(TrackRemoved{Endpoint: id, Track: t})
	}
}

// formerTracks are those that an endpoint had before its absence.
func (r *Room) formerTracks(id string) []TrackInfo {
	r.mu.Lock()
	defer r.mu.Unlock()
	if a := r.absent[id]; a != nil {
		return slices.Clone(a.tracks)
	}
	return nil
}

// endUnknownAbsences ends, for one session, the absences of endpoints that this room does not await.
func (r *Room) endUnknownAbsences(s *session, ids []string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, id := range ids {
		if r.absent[id] == nil {
			s.Notify(absenceEnded{ID: id})
		}
	}
}

// Expect names the peers that count as connected to a room on any node, and its components. Only those may be absent.
func (r *Relay) Expect(id string, peers map[string]bool) {
	if room := r.localRoom(id); room != nil {
		room.expect(peers)
	}
	r.links.Expect(id, peers)
}

func (r *Room) expect(peers map[string]bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.expected = peers
	for peer, a := range r.absent {
		if !a.returned && !peers[peer] {
			r.endAbsence(peer)
		}
	}
}
