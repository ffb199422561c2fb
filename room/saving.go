package room

import (
	"encoding/json"
	"log/slog"

	"github.com/fjord-media/fjord/internal/actor"
	"github.com/fjord-media/fjord/internal/statestore"
)

// unsaved is what the message that a room is handling has changed.
type unsaved struct {
	first                                 bool // the room has become persistent
	header, removals, components, meeting bool
	attributes                            bool
	peers                                 []*member // also removed ones
}

func (u *unsaved) peer(m *member) { u.peers = append(u.peers, m) }

func (u *unsaved) empty() bool {
	return !u.header && !u.removals && !u.components && !u.meeting && !u.attributes && len(u.peers) == 0
}

// peerTouched tells a room that a peer's actor has changed something that is stored.
type peerTouched struct{ member *member }

// beginSaving has the next save write all of a room that has become persistent.
func (r *roomActor) beginSaving() {
	e := r.entry
	if e.local.store == nil || e.isPart {
		return
	}
	e.stored.Store(true)
	r.unsaved = unsaved{first: true, header: true, removals: len(r.state.revoked)+len(r.state.removedGuests) > 0, components: len(r.state.seated) > 0}
	r.unsaved.meeting = !r.state.meeting.IsZero()
	r.unsaved.attributes = len(r.state.attributes) > 0
	r.unsaved.peers = append(r.unsaved.peers, r.state.members...)
}

// save queues the changes of one message together. It comes before the message's reply, so that the
// caller can wait for them.
func (r *roomActor) save(self *actor.Self) {
	changed := r.unsaved
	r.unsaved = unsaved{}
	if changed.empty() || !r.entry.stored.Load() {
		return
	}
	if !r.state.persistent() {
		r.entry.log(slog.LevelInfo, "The room is no longer stored, because all that was issued for it has expired")
		r.entry.stored.Store(false)
		r.entry.queue(r.entry.local.store.Replace, nil)
		return
	}
	r.armRetention(self)
	records := map[string][]byte{headerRecord: r.encode(r.storedHeader())}
	if changed.removals {
		records[removalsRecord] = r.encode(StoredRemovals{r.state.revoked, r.state.removedGuests})
	}
	if changed.meeting {
		records[meetingRecord] = r.encode(r.state.meeting)
	}
	if changed.attributes {
		records[attributesRecord] = r.encode(r.state.attributes)
	}
	if changed.components {
		records[componentsRecord] = r.encode(r.state.storedComponents())
	}
	for _, m := range changed.peers {
		records[peerRecord+m.id] = nil
		if i := r.state.index(m); i >= 0 {
			records[peerRecord+m.id] = r.encode(m.stored(*r.state.peers[i]))
		}
	}
	write := r.entry.local.store.Update
	if changed.first {
		write = r.entry.local.store.Replace
	}
	r.entry.queue(write, records)
}

// encode returns nil, which deletes the record, for a value that has not come from JSON.
func (r *roomActor) encode(record any) []byte {
	text, err := json.Marshal(record)
	if err != nil {
		r.entry.log(slog.LevelError, "A part of the room cannot be stored, and will not return after a restart: %v", err)
	}
	return text
}

// queue writes nothing after the room's end, because the id may belong to a new room by then.
func (e *entry) queue(write func(statestore.Table, string, map[string][]byte), records map[string][]byte) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if !e.ended {
		write(statestore.Rooms, string(e.id), records)
	}
}

func (r *roomActor) storedHeader() StoredRoom {
	s := &r.state
	h := StoredRoom{Config: s.config, Life: r.entry.life, InvitedUntil: s.retention.until, Tokens: s.tokens}
	if s.peerlessTimeout() != nil && s.peerless() {
		h.PeerlessSince = r.purge.since
	}
	return h
}

func (m *member) stored(p Peer) StoredPeer {
	m.mu.Lock()
	defer m.mu.Unlock()
	record := StoredPeer{
		ID: m.id, Serial: m.serial, Simulcast: m.simulcast, SampleRate: m.agentRate, Metadata: m.metadata, Shown: p.Metadata,
		Invited: m.invited, Signed: m.signed, Keyed: m.keyed, Identity: p.Identity, Permissions: p.Permissions, Muted: m.rules.Muted,
		Manual: p.Subscriptions != nil, Subscribed: m.subscribed, Tokens: m.tokens, Session: m.latest,
	}
	if p.Status != Connected {
		record.AwaySince = m.awaySince
		record.LostAt = m.lostAt
	}
	return record
}
