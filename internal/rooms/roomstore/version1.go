package roomstore

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/fjord-media/fjord/internal/base/jsonvalue"
	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/rooms/roomrecord"
	"github.com/fjord-media/fjord/internal/state/statestore"
)

// Migrate converts the local rooms of format state-1, and returns their number. It precedes every other
// use of the rooms. A room's record is queued before its old form is dropped, so after a kill the next
// start converts what is left.
func (r Rooms) Migrate(ctx context.Context, now time.Time) (int, error) {
	rooms, err := Version1(r.Store)
	if err != nil || len(rooms) == 0 {
		return 0, err
	}
	for _, stored := range rooms {
		e := roomrecord.Edit{
			Record: &roomrecord.Record{Header: roomrecord.Header{ID: stored.Config.RoomID}},
			Caller: roomrecord.Caller{Clock: &roomrecord.Clock{Node: roomrecord.Local}, Now: now},
		}
		if e.Import(stored); !e.Persistent(now) { // the start reports its end
			e.Now = stored.InvitedUntil.Add(-time.Millisecond)
		}
		e.Save(r)
		r.Store.Drop(statestore.LocalRoomsV1, string(stored.Config.RoomID))
	}
	return len(rooms), r.Store.Sync(ctx)
}

// Version1 reads the local rooms that a file has in format state-1.
func Version1(store *statestore.Store) (rooms []*room.StoredRoom, err error) {
	err = store.Groups(statestore.LocalRoomsV1, func(id string, records []statestore.Record) error {
		r, err := decodeRoom(records)
		if err != nil {
			return fmt.Errorf("room %s: %w", id, err)
		}
		rooms = append(rooms, r)
		return nil
	})
	return rooms, err
}

// The records of a room. Each peer has its own, so that a join does not rewrite a large room.
const (
	headerRecord     = ""
	removalsRecord   = "removals"
	componentsRecord = "components"
	meetingRecord    = "meeting"
	attributesRecord = "attributes"
	peerRecord       = "peer/"
)

func decodeRoom(records []statestore.Record) (*room.StoredRoom, error) {
	r := &room.StoredRoom{}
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
			r.Peers = append(r.Peers, room.StoredPeer{})
			err = jsonvalue.Decode(record.Value, &r.Peers[len(r.Peers)-1])
		}
		if err != nil {
			return nil, err
		}
	}
	if r.Config.RoomID == "" {
		return nil, errors.New("its first record is missing")
	}
	slices.SortFunc(r.Peers, func(a, b room.StoredPeer) int { return cmp.Compare(a.Serial, b.Serial) })
	return r, nil
}
