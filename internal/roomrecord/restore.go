package roomrecord

import (
	"encoding/json"
	"errors"
	"strings"
	"time"

	"github.com/fjord-media/fjord/internal/jsonvalue"
	room "github.com/fjord-media/fjord/internal/roomtype"
)

// Stored is a room as a disk has it.
type Stored struct {
	Update
	Clock     int64
	EndedAt   time.Time // zero while it is Visible
	Tombstone Tombstone // if that is all that the disk has

	header  storedHeader
	peers   []storedPeer
	records map[string][]byte
}

// Decode reads the records of a room.
func Decode(id room.ID, records map[string][]byte) (*Stored, error) {
	if t := records[EndedRecord]; t != nil {
		h, ended, err := Tombstone(t).Decode(id)
		return &Stored{Update: Update{Header: h}, Clock: max(h.Life.At.Time, h.Purged.At.Time), Tombstone: Tombstone(t), EndedAt: ended}, err
	}
	s := &Stored{records: records}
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
	for name, value := range records {
		if strings.HasPrefix(name, peerRecord) {
			var p storedPeer
			err = errors.Join(err, json.Unmarshal(value, &p))
			s.peers = append(s.peers, p)
		}
	}
	for _, p := range s.peers {
		s.Peers = append(s.Peers, p.restored())
	}
	if s.header.Ended != 0 {
		s.EndedAt = time.UnixMilli(s.header.Ended)
	}
	return s, err
}

// Restore fills an empty record from a disk.
func (e *Edit) Restore(stored *Stored) {
	e.Clock.Witness(stored.Clock)
	e.Merge(stored.Update)
	for _, p := range stored.peers {
		state := e.peers[p.ID]
		if state != nil {
			state.Since = e.past(max(p.Ended, p.AwaySince))
		}
		if state != nil && p.Connected {
			state.restoredAt = e.Now
		}
	}
	e.absorbed = stored.header.Absorbed
	e.tokens.Merge(stored.header.Tokens)
	e.touched, e.resumedAt = e.past(max(stored.header.Ended, stored.header.PeerlessSince)), e.Now
	e.Effects.Wake = time.Time{}
	e.planTimers(e.Whole().Peers)
	e.saved = saved{}
	if stored.records != nil {
		e.saved = saved{extent: e.extent(e.Now), deleted: e.Deleted.At, digests: map[string]uint64{}}
	}
	for name, value := range stored.records {
		e.saved.has(name, value)
	}
}

// past converts a stored time. It is now for 0, and for a time that a wrong clock has written.
func (e *Edit) past(milliseconds int64) time.Time {
	if at := time.UnixMilli(milliseconds); milliseconds != 0 && at.Before(e.Now) {
		return at
	}
	return e.Now
}

func (p *storedPeer) restored() Peer {
	peer := p.Peer
	if peer.Presence.Metadata = p.givenMetadata(); p.Left {
		peer.Presence.Reason = room.Left
	}
	return peer
}
