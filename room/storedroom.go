package room

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/fjord-media/fjord/internal/jsonvalue"
	roomtype "github.com/fjord-media/fjord/internal/roomtype"
	"github.com/fjord-media/fjord/internal/statestore"
)

// The records of a room. Each peer has its own, so that a join does not rewrite a large room.
const (
	headerRecord     = ""
	removalsRecord   = "removals"
	componentsRecord = "components"
	meetingRecord    = "meeting"
	attributesRecord = "attributes"
	peerRecord       = "peer/"
)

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
		case roomtype.IsPersistent(r):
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
