package room

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/fjord-media/fjord/internal/admit"
	"github.com/fjord-media/fjord/internal/jsonvalue"
	"github.com/fjord-media/fjord/internal/statestore"
)

// These types are the format state-1, as JSON: fields may be added, but not renamed.

// The records of a room. Each peer has its own, so that a join does not rewrite a large room.
const (
	headerRecord     = ""
	removalsRecord   = "removals"
	componentsRecord = "components"
	meetingRecord    = "meeting"
	attributesRecord = "attributes"
	peerRecord       = "peer/"
)

// StoredRoom is a persistent room that does not span nodes, as the state file has it.
type StoredRoom struct {
	Config        Config
	Life          int64
	InvitedUntil  time.Time  `json:",omitzero"`
	PeerlessSince time.Time  `json:",omitzero"` // zero: a peer was connected
	Tokens        TokenTimes `json:",omitzero"`

	Peers      []StoredPeer      `json:"-"` // the oldest first
	Components []StoredComponent `json:"-"`
	Meeting    admit.Meeting     `json:"-"`
	Attributes map[string]string `json:"-"`
	Removals   StoredRemovals    `json:"-"`
}

// StoredPeer is a peer of a StoredRoom.
type StoredPeer struct {
	ID          string
	Serial      int64       // orders the peers of a room
	Simulcast   bool        `json:",omitzero"`
	SampleRate  int         `json:",omitzero"`
	Metadata    any         `json:",omitzero"` // from the backend
	Shown       any         `json:",omitzero"` // Peer.Metadata
	Invited     bool        `json:",omitzero"`
	Signed      bool        `json:",omitzero"`
	Keyed       bool        `json:",omitzero"` // it has a stream key
	Identity    Identity    `json:",omitzero"`
	Permissions Permissions `json:",omitzero"`
	Muted       []string    `json:",omitzero"`
	Manual      bool        `json:",omitzero"`
	Subscribed  []string    `json:",omitzero"` // the keys of Subscribe.Changes, the oldest first
	Tokens      TokenTimes  `json:",omitzero"`

	AwaySince time.Time     `json:",omitzero"` // zero: it was connected
	Session   admit.Session `json:",omitzero"`
	LostAt    time.Time     `json:",omitzero"` // see admit.Ticket.Check
}

// StoredRemovals are the tokens that a StoredRoom refuses.
type StoredRemovals struct {
	Identities map[string]int64     `json:",omitzero"`
	Peers      map[string]time.Time `json:",omitzero"`
}

func (r *StoredRoom) persistent() bool {
	return r.Config.Persistent || time.Now().Before(r.InvitedUntil) || slices.ContainsFunc(r.Peers, func(p StoredPeer) bool { return p.Keyed })
}

// StoredRooms reads the rooms of a state file, and drops those that are no longer persistent.
func StoredRooms(store *statestore.Store) (rooms []*StoredRoom, err error) {
	return readRooms(store, func(r *StoredRoom) { store.Drop(statestore.Rooms, string(r.Config.RoomID)) })
}

// readRooms returns the rooms that are still persistent, and passes the others to expired.
func readRooms(store *statestore.Store, expired func(*StoredRoom)) (rooms []*StoredRoom, err error) {
	var others []*StoredRoom
	err = store.Groups(statestore.Rooms, func(id string, records []statestore.Record) error {
		r, err := decodeRoom(records)
		switch {
		case err != nil:
			return fmt.Errorf("room %s: %w", id, err)
		case r.persistent():
			rooms = append(rooms, r)
		default:
			others = append(others, r)
		}
		return nil
	})
	for _, r := range others { // outside of the read transaction, which may block a write
		expired(r)
	}
	return rooms, err
}

func decodeRoom(records []statestore.Record) (*StoredRoom, error) {
	r := &StoredRoom{}
	for _, record := range records {
		var err error
		switch {
		case record.Name == headerRecord:
			err = json.Unmarshal(record.Value, r)
		case record.Name == removalsRecord:
			err = json.Unmarshal(record.Value, &r.Removals)
		case record.Name == meetingRecord:
			err = json.Unmarshal(record.Value, &r.Meeting)
		case record.Name == attributesRecord:
			err = json.Unmarshal(record.Value, &r.Attributes)
		case record.Name == componentsRecord:
			err = jsonvalue.Decode(record.Value, &r.Components)
		case strings.HasPrefix(record.Name, peerRecord):
			r.Peers = append(r.Peers, StoredPeer{})
			err = jsonvalue.Decode(record.Value, &r.Peers[len(r.Peers)-1])
		}
		if err != nil {
			return nil, err
		}
	}
	if r.Config.RoomID == "" {
		return nil, errors.New("its first record is missing")
	}
	slices.SortFunc(r.Peers, func(a, b StoredPeer) int { return cmp.Compare(a.Serial, b.Serial) })
	return r, nil
}
