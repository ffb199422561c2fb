package phones

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"slices"
	"time"

	"google.golang.org/protobuf/encoding/protojson"

	"github.com/fjord-media/fjord/http/internal/livekit/rooms"
	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/rules/project"
	"github.com/fjord-media/fjord/internal/wire/livekit/lkpb"
)

// lookupLimit bounds how long a phone rings for a lookup of its room.
const lookupLimit = 5 * time.Second

// Rooms implements telephony.Rooms. Like a client's, a call's room is not stored.
type Rooms func() rooms.Rooms

// ID implements telephony.Rooms. Unlike room.IDOfName, it takes a digest for the id that it is, because a
// backend sends the roomId of an earlier response. That opens no room to a token: SIP's grants cover all
// rooms without a project.
func (Rooms) ID(name string) room.ID {
	if id := room.ID(name); id.Valid() && len(id) <= room.MaxID && project.Of(id) == "" {
		return id
	}
	return room.IDOfName("", name)
}

// Check implements telephony.Rooms.
func (Rooms) Check(name string, config json.RawMessage) error {
	c, err := configOf(config)
	if c.GetEgress() != nil {
		err = errors.New("a room's configuration cannot have an egress")
	}
	return cmp.Or(err, rooms.CheckName(name), rooms.CheckMetadata(c.GetMetadata()), rooms.CheckAgents(c.GetAgents()...))
}

// Ensure implements telephony.Rooms.
func (r Rooms) Ensure(ctx context.Context, name string, config json.RawMessage) error {
	c, err := configOf(config)
	if err == nil {
		_, err = r().Ensure(ctx, r.ID(name), &lkpb.CreateRoomRequest{
			Name: name, EmptyTimeout: c.GetEmptyTimeout(), DepartureTimeout: c.GetDepartureTimeout(), MaxParticipants: c.GetMaxParticipants(),
			Metadata: c.GetMetadata(), Agents: c.GetAgents(),
		})
	}
	return err
}

// MayRecognize implements telephony.Rooms.
func (r Rooms) MayRecognize(ctx context.Context, id room.ID, identity string) bool {
	ctx, cancel := context.WithTimeout(ctx, lookupLimit)
	defer cancel()

	found, err := r().Service.Get(ctx, id)
	if err != nil {
		return !errors.Is(err, room.ErrNotFound)
	}
	return found.Meeting.Restricted() || slices.ContainsFunc(found.Peers, func(p room.Peer) bool { return p.Identity.Subject == identity })
}

func configOf(text json.RawMessage) (c *lkpb.RoomConfiguration, err error) {
	if text != nil {
		c = &lkpb.RoomConfiguration{}
		err = protojson.UnmarshalOptions{DiscardUnknown: true}.Unmarshal(text, c)
	}
	return c, err
}
