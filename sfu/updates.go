package sfu

import (
	"slices"
	"time"

	"github.com/fjord-media/fjord/internal/budget"
	"github.com/fjord-media/fjord/internal/run"
	"github.com/fjord-media/fjord/sfu/internal/forward"
)

// A change of a member's metadata, mutes or layers takes effect at once. Its announcement, to the other
// endpoints, the other nodes and the room's owner, waits while the client's budget.Updates is overdrawn,
// and then has only the newest state.
//
// Invariant: waiting updates precede all other notices and events about their member.

// An announcement costs 1 for each receiver or for each updateBytes of the member's state, whichever is
// more, within these bounds. The upper one is also the longest wait, in milliseconds.
const (
	minUpdateCost = 100
	maxUpdateCost = 2000
	updateBytes   = 128
)

// change names a part of a member's state. The zero value is the member's own metadata.
type change struct {
	track *Track
	muted bool
	rid   string // a layer of the track; with neither this nor muted, the track's metadata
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
}

// update announces a change now or later. Room.mu is held.
func (m *Member) update(c change, by author) {
	w := &m.waiting
	if !slices.Contains(w.changes, c) {
		w.changes = append(w.changes, c)
	}
	if by == byServer {
		m.flushUpdates()
		return
	}
	s, isClient := m.endpoint.(*session)
	if !isClient || m.reason != "" { // the room's owner ignores what follows a leave
		m.announceUpdates()
		return
	}
	if w.timer != nil {
		return
	}
	announce := func() {
		s.peer.budget.Charge(budget.Updates, min(max(minUpdateCost, m.room.size(), m.stateSize()/updateBytes), maxUpdateCost))
		m.announceUpdates()
	}
	delay := s.peer.budget.Delay(budget.Updates)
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
	m.announceUpdates()
	m.batched = nil
}

// announceUpdates announces what waits. Room.mu is held.
func (m *Member) announceUpdates() {
	w := m.waiting
	if m.waiting = (waitingUpdates{}); w.timer != nil {
		w.timer.Stop()
	}
	for _, c := range w.changes {
		switch t := c.track; {
		case m.gone:
		case t == nil:
			m.updated()
			m.report(EndpointMetadataUpdated{Endpoint: m.info.ID, Metadata: m.info.Metadata})
		case c.rid != "":
			m.room.broadcast(m, EncodingToggled{Track: t, RID: c.rid, Disabled: slices.Contains(t.Disabled(), c.rid)})
			m.changed()
		case c.muted:
			m.room.broadcast(nil, TrackMuted{Track: t, By: t.MutedBy()})
			m.report(TrackMetadataUpdated{Endpoint: m.info.ID, Track: forward.Info(t)})
		default:
			m.room.broadcast(m, TrackUpdated{Track: t, Metadata: t.Metadata()})
			m.report(TrackMetadataUpdated{Endpoint: m.info.ID, Track: forward.Info(t)})
		}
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
	if len(m.waiting.changes) == 0 {
		return 0
	}
	return m.stateSize()
}

// settleLimit bounds the wait for a mailbox that has failed or is overloaded.
const settleLimit = time.Second

// settle returns when the room's owner has all updates from the events that Receive has taken.
func (p *Peer) settle() {
	done := make(chan struct{})
	p.box.post(func() {
		defer close(done)
		if s := p.session; s != nil {
			p.room.mu.Lock()
			defer p.room.mu.Unlock()
			s.member.flushUpdates()
		}
	})
	select {
	case <-done:
	case <-p.room.engine.tasks.Context().Done():
	case <-time.After(settleLimit):
	}
}
