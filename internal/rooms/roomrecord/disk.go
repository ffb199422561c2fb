package roomrecord

import (
	"encoding/json"
	"hash/fnv"
	"maps"
	"slices"
	"time"

	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/rules/admit"
)

// Every node stores the persistent rooms, and merges its disk as it would merge a node that has been
// absent. Header.OnDisks says until when a disk may have a room, and its tombstones are stored as long.

// Disk keeps the records of rooms by name. Each call reaches the disk whole, and after the earlier ones.
type Disk interface {
	// Update writes records. A nil value deletes one.
	Update(id room.ID, records map[string][]byte)
	// Replace deletes all records of a room, and then writes some.
	Replace(id room.ID, records map[string][]byte)
}

// The names of a room's records. They and the types below are the format state-3.
const (
	headerRecord     = ""
	clockRecord      = "clock"
	componentsRecord = "components"
	meetingRecord    = "meeting"
	attributesRecord = "attributes"
	peerRecord       = "peer/"
	// EndedRecord is the only record of a room that has a Tombstone.
	EndedRecord = "ended"
)

type storedHeader struct {
	Header
	Owned     bool    `json:",omitzero"` // by the spanning node that has written it, whatever its name is now
	Transient bool    `json:",omitzero"` // see Edit.Abandon
	Absorbed  []Stamp `json:",omitzero"`
	Ended     int64   `json:",omitzero"` // in Unix milliseconds, of a tombstone
	// PeerlessSince is in Unix milliseconds. 0: the timeout begins with the next start.
	PeerlessSince int64           `json:",omitzero"`
	Tokens        room.TokenTimes `json:",omitzero"`
}

// storedPeer has no Presence, which no restart of all nodes outlasts and any running node replaces.
type storedPeer struct {
	peerForm
	Connected bool  `json:",omitzero"`
	Ended     int64 `json:",omitzero"`
	AwaySince int64 `json:",omitzero"` // like PeerlessSince
	// Shown are the metadata of a client, which only format state-1 has stored. They stay until it connects.
	Shown Metadata `json:",omitzero"`
	Left  bool     `json:",omitzero"` // its client has ended its session
}

// extent is how much of a room the disk has.
type extent int

const (
	nothing extent = iota
	deletions
	everything
)

// saved is what the disk has of a room.
type saved struct {
	extent  extent
	deleted Stamp             // Header.Deleted, with which peers go
	digests map[string]uint64 // by record, so that a change of a Presence writes nothing
}

func (s *Record) extent(now time.Time) extent {
	switch {
	case s.Persistent(now):
		return everything
	case now.UnixMilli() < s.OnDisks:
		return deletions
	}
	return nothing
}

// Save writes what has changed in the room. Of its peers, it looks only at those of the Effects.
func (e *Edit) Save(disk Disk) {
	next := saved{extent: e.extent(e.ExpiryTime()), deleted: e.Deleted.At}
	put, peers := disk.Update, e.Effects.Peers
	if next.extent != e.saved.extent || next.deleted != e.saved.deleted && next.extent != nothing {
		put, peers = disk.Replace, slices.Collect(maps.Keys(e.peers))
		next.digests = map[string]uint64{}
		if e.saved = next; next.extent == nothing {
			put(e.ID, nil)
		}
	} else if !e.Effects.Unsaved {
		return
	}
	if e.saved.extent == nothing {
		return
	}
	records := e.records(e.Clock.Node, peers)
	maps.DeleteFunc(records, e.saved.has)
	if len(records) > 0 {
		records[clockRecord] = encode(e.Clock.Time)
		put(e.ID, records)
	}
}

// Saved reports whether the disk has any of the room.
func (s *Record) Saved() bool { return s.saved.extent != nothing }

// has reports whether the disk has a value, and assumes from then on that it does.
func (v *saved) has(name string, value []byte) bool {
	before, known := v.digests[name]
	if value == nil {
		delete(v.digests, name)
		return !known
	}
	digest := fnv.New64a()
	_, _ = digest.Write(value) // never fails
	v.digests[name] = digest.Sum64()
	return known && before == digest.Sum64()
}

func (s *Record) records(self Node, peers []string) map[string][]byte {
	header := storedHeader{Header: s.Header, Owned: s.Home.Value == self && self != Local, Absorbed: s.absorbed, Tokens: s.tokens}
	header.Transient = s.Visible() && s.saved.extent == deletions
	if !s.Visible() {
		header.Ended = s.touched.UnixMilli()
	} else if s.peerlessLimit() != nil && !s.suspended {
		header.PeerlessSince = s.touched.UnixMilli()
	}
	records := map[string][]byte{headerRecord: encode(header), componentsRecord: nil, meetingRecord: s.storedMeeting()}
	if s.saved.extent == everything && s.components.At != (Stamp{}) {
		records[componentsRecord] = encode(s.components)
	}
	if s.saved.extent == everything {
		records[attributesRecord] = s.attributes.stored()
	}
	for _, id := range peers {
		records[peerRecord+id] = nil
		p := s.peers[id]
		if p != nil && (s.saved.extent == everything || !p.Visible()) {
			records[peerRecord+id] = encode(stored(s, p))
		}
	}
	return records
}

func stored(s *Record, p *PeerState) storedPeer {
	if !p.Visible() {
		return storedPeer{peerForm: formOf(storedTombstone(s, p)), Ended: p.Since.UnixMilli()}
	}

	record := storedPeer{peerForm: formOf(p.afterRestart()), Connected: p.Connected() || p.suspended, Left: p.Presence.Reason.IsLeave()}
	record.Presence = Presence{}
	if shown := p.Presence.Metadata; p.Presence.Generation == (Stamp{}) && shown.shown() != nil && !shown.equal(p.givenMetadata()) {
		record.Shown = shown
	}
	if !record.Connected {
		record.AwaySince = p.Since.UnixMilli()
	}
	return record
}

func storedTombstone(s *Record, p *PeerState) Peer {
	bare := p.strip(p.revoked() != 0 || p.class.subject != "" && (p.Expired.Value || p.holdsDecision()))
	if !s.Passes().awayUntil(p).IsZero() {
		bare = p.withPass(bare)
	}
	if !s.meeting.State.Restricted() { // anyone may enter, so no host needs to know who this was
		bare.Name = ""
	}
	bare.Identity.Value.Subject = admit.Conceal(string(s.ID), bare.Identity.Value.Subject)
	return bare
}

func encode(record any) []byte {
	text, _ := json.Marshal(record) // all records cross between nodes as JSON
	return text
}

// Unsave says that the caller has replaced the room on its disk, so that the next Save writes all of it.
func (e *Edit) Unsave() { e.saved = saved{} }
