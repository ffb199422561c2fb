package roomrecord

import (
	"bytes"
	"encoding/json"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/fjord-media/fjord/internal/base/jsonvalue"
	"github.com/fjord-media/fjord/internal/room"
)

// Stored is a room as a disk has it.
type Stored struct {
	Update
	Clock     int64
	EndedAt   time.Time // zero while it is Visible
	Tombstone Tombstone // if that is all that the disk has

	header storedHeader
	times  map[string]peerTimes // by the id of each of its Peers
	saved  saved
}

// peerTimes is what Restore needs beside a Peer. A second copy of each peer would raise the memory of a start.
type peerTimes struct {
	since     int64 // in Unix milliseconds
	connected bool
}

// Decode reads the records of a room.
func Decode(id room.ID, records map[string][]byte) (*Stored, error) {
	if t := records[EndedRecord]; t != nil {
		h, ended, err := Tombstone(t).Decode(id)
		return &Stored{Header: h, Clock: max(h.Life.At.Time, h.Purged.At.Time), Tombstone: Tombstone(t), EndedAt: ended}, err
	}
	s := &Stored{saved: saved{digests: map[string]uint64{}}}
	for name, value := range records {
		s.saved.has(name, value)
	}
	err := errors.Join(json.Unmarshal(records[headerRecord], &s.header), json.Unmarshal(records[clockRecord], &s.Clock))
	s.Header = s.header.Header
	if records[componentsRecord] != nil {
		err = errors.Join(err, jsonvalue.Decode(records[componentsRecord], &s.Components))
	}
	if records[meetingRecord] != nil {
		err = errors.Join(err, json.Unmarshal(records[meetingRecord], &s.Meeting))
	}
	if records[attributesRecord] != nil {
		err = errors.Join(err, json.Unmarshal(records[attributesRecord], &s.Attributes))
	}
	err = errors.Join(err, s.decodePeers(records))
	if s.header.Ended != 0 {
		s.EndedAt = time.UnixMilli(s.header.Ended)
	}
	return s, err
}

func (s *Stored) decodePeers(records map[string][]byte) (err error) {
	var values [][]byte
	for name, value := range records {
		if strings.HasPrefix(name, peerRecord) {
			values = append(values, value)
		}
	}

	s.Peers = slices.Grow(s.Peers, len(values))
	for _, value := range values {
		var p storedPeer
		err = errors.Join(err, json.Unmarshal(value, &p))
		s.addPeer(&p)
	}
	slices.SortFunc(s.Peers, func(a, b Peer) int { return a.Added.Compare(b.Added) })
	return err
}

func (s *Stored) addPeer(p *storedPeer) {
	s.Peers = append(s.Peers, p.restored())
	if s.times == nil {
		s.times = map[string]peerTimes{}
	}
	s.times[p.ID] = peerTimes{since: max(p.Ended, p.AwaySince), connected: p.Connected}
}

func (p *storedPeer) restored() Peer {
	peer := p.peer()
	if peer.Options != nil {
		peer.Options.Metadata.decode()
	}
	if peer.Presence.Metadata = peer.givenMetadata(); p.Shown.shown() != nil {
		peer.Presence.Metadata = p.Shown
		peer.Presence.Metadata.decode()
	}
	if p.Left {
		peer.Presence.Reason = room.Left
	}
	return peer
}

// Persistent is as for a Record.
func (s *Stored) Persistent(now time.Time) bool {
	return s.persistent(now, slices.ContainsFunc(s.Peers, func(p Peer) bool { return p.Keyed && p.Visible() }))
}

// Transient reports whether the room was not persistent when it was written, and is stored only for its tombstones.
func (s *Stored) Transient() bool { return s.header.Transient }

// Members are the ids of its peers and components.
func (s *Stored) Members() (ids []string) {
	for _, p := range s.Peers {
		if p.Visible() {
			ids = append(ids, p.ID)
		}
	}
	for _, c := range s.Running().List {
		ids = append(ids, c.ID)
	}
	return ids
}

// Running is as for a Record.
func (s *Stored) Running() Components { return s.running(s.Components.Value) }

// OwnedBy reports whether the spanning node that has written the disk was the room's owner. name is for
// format state-1, which does not say so.
func (s *Stored) OwnedBy(name string) bool { return s.header.Owned || s.Home.Value.Name() == name }

// IsLocal reports whether records are those of a room that does not span nodes. It decodes nothing,
// because a start looks at all rooms. A text of a user cannot match, since JSON escapes its quotes.
func IsLocal(records map[string][]byte) bool {
	return bytes.Contains(records[headerRecord], []byte(`"Value":"`+Local+`"`))
}

// MakeLocal returns the records to write, so that a spanning room becomes a local one. The new stamp is
// barely later than the old one, so a node that has taken the room over since remains its later owner.
// A single server has the later stamp of two nodes with the same record, because its operator has chosen
// it for all rooms, and the last owner's disk lacks its changes.
func (s *Stored) MakeLocal(singleServer bool) map[string][]byte {
	header, at := s.header, s.Home.At.Time+1
	if singleServer {
		at++
	}
	header.Home, header.Owned = Register[Node]{Stamp{at, Local}, Local}, false
	return map[string][]byte{headerRecord: encode(header), clockRecord: encode(max(s.Clock, header.Home.At.Time))}
}

// HeaderRecord names the record that DecodeHeader takes.
const HeaderRecord = headerRecord

// ComponentsRecord names the record that has the options of the components.
const ComponentsRecord = componentsRecord

// DecodeHeader returns the zero value for nil.
func DecodeHeader(record []byte) (h Header, err error) {
	if record != nil {
		err = json.Unmarshal(record, &h)
	}
	return h, err
}

// WithoutMember returns the records to write, so that a room which does not run loses a peer or a
// component. read returns one of its records, or nil.
func WithoutMember(id string, read func(name string) ([]byte, error)) (map[string][]byte, error) {
	records := map[string][]byte{peerRecord + id: nil}
	text, err := read(componentsRecord)
	if err != nil || text == nil {
		return records, err
	}
	var components Register[Components]
	if err := jsonvalue.Decode(text, &components); err != nil {
		return nil, err
	}
	components.Value.List = slices.DeleteFunc(components.Value.List, func(c Component) bool { return c.ID == id })
	records[componentsRecord] = encode(components)
	return records, nil
}
