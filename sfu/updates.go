package sfu

import (
	"slices"
	"time"

	"github.com/fjord-media/fjord/internal/base/run"
	"github.com/fjord-media/fjord/internal/rules/budget"
	"github.com/fjord-media/fjord/sfu/internal/forward"
)

// A change of a member's metadata, mutes, layers or audiences takes effect at once. Its announcement, to
// the other endpoints, the other nodes and the room's owner, waits while the client's budget or the
// room's is overdrawn, and then has only the newest state.
//
// Invariant: waiting updates precede the member's messages, changes of tracks, and leave.

// An announcement counts once for each updateBytes that it sends. So that the budget also bounds the
// number of writes, and the bandwidth of each receiver, the state counts as at least minStateSize and
// the room as at least minReceivers. maxUpdateCost keeps the wait within 2 s.
const (
	updateBytes   = 300 << 10
	minStateSize  = 1 << 10
	minReceivers  = 120
	maxUpdateCost = 200 * budget.Announcement
)

// change names a part of a member's state. The zero value is the member's own metadata.
type change struct {
	track    *Track
	muted    bool
	audience bool
	rid      string // a layer of the track; with none of these three, the track's metadata
}

// author is who has made a change. Only the client's own count towards its budget.
type author int

const (
	byClient author = iota
	byServer        // for the backend or a host
)

// waitingUpdates are guarded by Room.mu.
type waitingUpdates struct {
	changes []change
	timer   *time.Timer // nil: none waits
	then    []func()    // see session.whenAnnounced
}

// update announces a change now or later. Room.mu is held.
func (m *Member) update(c change, by author) {
	w, kind := &m.updates, budget.Updates
	if c.audience {
		w, kind = &m.audiences, budget.Subscriptions
	}
	if !slices.Contains(w.changes, c) {
		w.changes = append(w.changes, c)
	}
	s, isClient := m.endpoint.(*session)
	if by == byServer || !isClient || m.reason != "" { // the room's owner ignores what follows a leave
		m.flushUpdates()
		return
	}
	if w.timer != nil {
		return
	}
	announce := func() {
		s.peer.budget.Charge(kind, m.updateCost(kind))
		m.announceUpdates(w)
	}
	delay := max(s.peer.budget.Delay(kind), m.room.budget.Delay(budget.RoomUpdates))
	if delay == 0 {
		announce()
		return
	}
	var timer *time.Timer
	timer = run.Timer(delay, m.room.crash, func() {
		m.room.mu.Lock()
		defer m.room.mu.Unlock()
		if w.timer == timer && !m.gone {
			announce()
		}
	})
	w.timer = timer
}

// updateCost is called with Room.mu held.
func (m *Member) updateCost(kind budget.Kind) int {
	size := minStateSize
	if kind == budget.Updates {
		size = max(size, m.stateSize())
	}
	bytes := size * max(minReceivers, m.room.size())
	return min(max(budget.Announcement, bytes/(updateBytes/budget.Announcement)), maxUpdateCost)
}

// whenAnnounced implements dialect.Session.WhenAnnounced.
func (s *session) whenAnnounced(fn func()) {
	if s.member == nil || !s.member.afterUpdates(func() { s.post(fn) }) {
		fn()
	}
}

// afterUpdates reports false, and does not call the function, if no update waits.
func (m *Member) afterUpdates(fn func()) bool {
	m.room.mu.Lock()
	defer m.room.mu.Unlock()
	if m.updates.timer == nil {
		return false
	}
	m.updates.then = append(m.updates.then, fn)
	return true
}

// stateSize is in bytes. Some dialects send the whole state with each update. Room.mu is held.
func (m *Member) stateSize() int {
	size := len(forward.RawJSON(m.info.Metadata))
	for _, t := range m.tracks {
		size += len(forward.RawJSON(t.Metadata()))
	}
	return size
}

// flushUpdates precedes any other notice about the member. Room.mu is held.
func (m *Member) flushUpdates() {
	m.announceUpdates(&m.updates)
	m.announceUpdates(&m.audiences)
}

// announceUpdates announces what waits. Room.mu is held.
func (m *Member) announceUpdates(waiting *waitingUpdates) {
	w := *waiting
	*waiting = waitingUpdates{}
	if w.timer != nil {
		w.timer.Stop()
	}
	if m.gone || len(w.changes) == 0 {
		return
	}
	m.room.budget.Charge(budget.RoomUpdates, len(w.changes)*m.room.size())
	for _, c := range w.changes {
		switch t := c.track; {
		case t == nil:
			m.updated()
			m.report(EndpointMetadataUpdated{Endpoint: m.info.ID, Metadata: m.info.Metadata})
		case c.audience:
			m.room.broadcast(m, AudienceChanged{Track: t})
		case c.rid != "":
			m.room.broadcast(m, EncodingToggled{Track: t, RID: c.rid, Disabled: slices.Contains(t.Disabled(), c.rid)})
		case c.muted:
			m.room.broadcast(nil, TrackMuted{Track: t, By: t.MutedBy()})
			m.report(TrackMetadataUpdated{Endpoint: m.info.ID, Track: forward.Info(t)})
		default:
			m.room.broadcast(m, TrackUpdated{Track: t, Metadata: t.Metadata()})
			m.report(TrackMetadataUpdated{Endpoint: m.info.ID, Track: forward.Info(t)})
		}
	}
	m.changed()
	for _, fn := range w.then {
		fn()
	}
}

// flushUpdates precedes the report of a session that moves, which says that its client knows the
// present state. r.mu is held.
func (r *Room) flushUpdates() {
	for m := range r.everyone() {
		m.flushUpdates()
	}
}

// waitingSize is the size of the updates that a message of the member would have to announce first.
func (m *Member) waitingSize() int {
	m.room.mu.Lock()
	defer m.room.mu.Unlock()
	if len(m.updates.changes) == 0 {
		return 0
	}
	return m.stateSize()
}

// settleLimit bounds the wait for a mailbox that has failed or is overloaded.
const settleLimit = time.Second

// Settle returns when the room's owner has all updates from the events that Receive has taken, and the
// relay has sent them. The leave that follows can end the room's link to another node.
func (p *Peer) Settle() {
	done := make(chan struct{})
	p.box.Post(func() {
		if s := p.session; s != nil {
			p.room.mu.Lock()
			defer p.room.mu.Unlock()
			s.member.flushUpdates()
		}
		if relay := p.room.relay.Load(); relay != nil {
			relay.Later(func() { close(done) })
		} else {
			close(done)
		}
	})
	select {
	case <-done:
	case <-p.room.engine.tasks.Context().Done():
	case <-time.After(settleLimit):
	}
}
