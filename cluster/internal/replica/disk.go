package replica

import (
	"encoding/json"
	"errors"
	"hash/fnv"
	"maps"
	"strings"
	"time"

	"github.com/fjord-media/fjord/internal/jsonvalue"
	"github.com/fjord-media/fjord/room"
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

// The names of a room's records. They and the types below are the format state-1.
const (
	headerRecord     = ""
	clockRecord      = "clock"
	componentsRecord = "components"
	meetingRecord    = "meeting"
	attributesRecord = "attributes"
	peerRecord       = "peer/"
)

type storedHeader struct {
	Header
	Absorbed []Stamp `json:",omitzero"`
	Ended    int64   `json:",omitzero"` // in Unix milliseconds, of a tombstone
}

// storedPeer has no Presence, which no restart of all nodes outlasts and any running node replaces.
type storedPeer struct {
	Peer
	Connected bool  `json:",omitzero"`
	Ended     int64 `json:",omitzero"`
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

// UseDisk comes before Restore and before any change.
func (r *Replica) UseDisk(d Disk) { r.disk = d }

func (s *state) extent(now time.Time) extent {
	switch {
	case s.persistent(now):
		return everything
	case now.UnixMilli() < s.OnDisks:
		return deletions
	}
	return nothing
}

// save writes what has changed in a room. Of its peers, it looks only at some.
func (r *Replica) save(s *state, peers ...string) {
	if r.disk == nil || s.OnDisks == 0 {
		return
	}
	now := r.world.Now()
	next := saved{extent: s.extent(now), deleted: s.Deleted.At}
	put := r.disk.Update
	if next.extent != s.saved.extent || next.deleted != s.saved.deleted && next.extent != nothing {
		put = r.disk.Replace
		next.digests = map[string]uint64{}
		s.saved = next
		peers = nil
		for id := range s.peers {
			peers = append(peers, id)
		}
		if next.extent == nothing {
			put(s.ID, nil)
		}
	}
	if s.saved.extent == nothing {
		return
	}
	records := s.records(peers)
	maps.DeleteFunc(records, s.saved.has)
	if len(records) > 0 {
		records[clockRecord] = encode(r.clock)
		put(s.ID, records)
	}
}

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

func (s *state) records(peers []string) map[string][]byte {
	header := storedHeader{Header: s.Header, Absorbed: s.absorbed}
	if !s.visible() {
		header.Ended = s.touched.UnixMilli()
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
		if p != nil && (s.saved.extent == everything || !p.visible()) {
			records[peerRecord+id] = encode(p.stored())
		}
	}
	return records
}

func (p *peerState) stored() storedPeer {
	record := storedPeer{Peer: p.Peer, Connected: p.connected()}
	record.Presence = Presence{}
	if !p.visible() {
		record.Ended = p.since.UnixMilli()
	}
	return record
}

func encode(record any) []byte {
	text, _ := json.Marshal(record) // all records cross between nodes as JSON
	return text
}

// Restore takes the records of a room from the disk, before the node connects to others.
func (r *Replica) Restore(id room.ID, records map[string][]byte) error {
	var header storedHeader
	var clock int64
	err := errors.Join(json.Unmarshal(records[headerRecord], &header), json.Unmarshal(records[clockRecord], &clock))
	u := Update{Header: header.Header}
	if records[componentsRecord] != nil {
		err = errors.Join(err, jsonvalue.Decode(records[componentsRecord], &u.Components))
	}
	if records[meetingRecord] != nil {
		err = errors.Join(err, json.Unmarshal(records[meetingRecord], &u.Meeting))
	}
	if records[attributesRecord] != nil {
		err = errors.Join(err, json.Unmarshal(records[attributesRecord], &u.Attributes))
	}
	var peers []storedPeer
	for name, value := range records {
		if strings.HasPrefix(name, peerRecord) {
			var p storedPeer
			err = errors.Join(err, json.Unmarshal(value, &p))
			peers = append(peers, p)
		}
	}
	if err != nil {
		return err
	}
	r.clock = max(r.clock, clock)
	if header.OnDisks <= r.world.Now().UnixMilli() {
		if header.visible() {
			r.expired = append(r.expired, id)
		}
		r.disk.Replace(id, nil)
		return nil
	}
	// A node that restarts within a second may get its previous creation, and so the same name here.
	for _, node := range []*Node{&u.Home.Value, &u.Components.Value.Node} {
		if *node == r.self {
			*node = r.formerRun()
		}
	}
	s := r.restore(u, peers)
	s.absorbed = header.Absorbed
	if header.Ended != 0 {
		s.touched = time.UnixMilli(header.Ended)
	}
	s.saved = saved{extent: s.extent(r.world.Now()), deleted: s.Deleted.At, digests: map[string]uint64{}}
	for name, value := range records {
		s.saved.has(name, value)
	}
	return nil
}

// TakeExpired returns the rooms that Restore has dropped because their invitations have expired. It
// reports no event for them: the disk may be old, and the other nodes have dropped their tombstones too.
func (r *Replica) TakeExpired() (ids []room.ID) {
	ids, r.expired = r.expired, nil
	return ids
}

// formerRun names a run of this node that has ended.
func (r *Replica) formerRun() Node { return NodeOf(r.self.Name(), 0) }

func (r *Replica) restore(u Update, peers []storedPeer) *state {
	for _, p := range peers {
		if p.Options != nil {
			p.Presence.Metadata = p.Options.Metadata
		}
		u.Peers = append(u.Peers, p.Peer)
	}
	s := r.stateOf(u.ID)
	s.restored, s.restoredAt = true, r.world.Now()
	r.merge(s, u, false)
	for _, p := range peers {
		state := s.peers[p.ID]
		if state != nil && p.Ended != 0 {
			state.since = time.UnixMilli(p.Ended)
		}
		if state != nil && p.Connected {
			state.restoredAt = r.world.Now()
		}
	}
	return s
}

// Import makes a spanning room of one that this node has stored in another routing mode. It belongs to a
// run that has ended, so that the room gets an owner and its components start.
func (r *Replica) Import(stored *room.StoredRoom) {
	former := r.formerRun()
	life := Stamp{stored.Life, former}
	r.clock = max(r.clock, life.Time)
	h := Header{ID: stored.Config.RoomID, Life: Register[room.Config]{life, stored.Config}, Home: Register[Node]{life, former}}
	h.retain(max(0, stored.InvitedUntil.UnixMilli()))
	if stored.Config.Persistent {
		h.retain(forever)
	}
	var peers []storedPeer
	for i := range stored.Peers {
		peers = append(peers, r.importPeer(&stored.Peers[i], life))
		if stored.Peers[i].Keyed {
			h.OnDisks = forever
		}
	}
	for id, at := range stored.Removals.Peers {
		removed := Register[*Removal]{Stamp{at.UnixMicro(), former}, &Removal{}}
		peers = append(peers, storedPeer{Peer: Peer{ID: id, Life: life, Added: life, Removed: removed}})
	}
	for subject, until := range stored.Removals.Identities {
		peers = append(peers, storedPeer{Peer: Peer{
			ID: "as " + subject, Life: life, Added: life, Tokens: room.TokenTimes{Changed: until},
			Identity: Register[room.Identity]{life, room.Identity{Subject: subject}}, Expired: Register[bool]{life, true},
		}})
	}
	u := r.withAttributes(h, stored.Attributes)
	u.Meeting = Meeting{Life: life, State: stored.Meeting}
	if len(stored.Components) > 0 {
		u.Components = write(r, Components{Life: life, Node: former, Continues: true})
	}
	for _, c := range stored.Components {
		u.Components.Value.List = append(u.Components.Value.List, Component{StoredComponent: c})
	}
	s := r.restore(u, peers)
	s.saved = saved{}
	r.save(s)
}

func (r *Replica) importPeer(stored *room.StoredPeer, life Stamp) storedPeer {
	p := r.newPeer(life, stored.ID, stored.Config())
	p.Signed = stored.Signed
	p.Keyed = stored.Keyed
	p.Tokens = stored.Tokens
	p.Session = write(r, stored.Session)
	p.DisconnectedAt = max(0, stored.LostAt.UnixMilli())
	enable := func(names []string) Settings {
		s := Settings{Values: map[string]Register[bool]{}}
		for _, name := range names {
			s.Values[name] = write(r, true)
		}
		return s
	}
	p.Mutes.merge(enable(stored.Muted), true)
	p.Subscriptions.merge(enable(stored.Subscribed), true)
	p.summarize()
	return storedPeer{Peer: p, Connected: stored.AwaySince.IsZero()}
}
