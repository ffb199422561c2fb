package rooms

import (
	"context"
	"testing"

	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/rules/project"
	"github.com/fjord-media/fjord/internal/wire/livekit/lkpb"
)

// leavingClient has one room, and ends the request as soon as that is created.
type leavingClient struct {
	room.Service
	Egress
	leave            context.CancelFunc
	created, started bool
}

func (c *leavingClient) Get(context.Context, room.ID) (room.Room, error) {
	if !c.created {
		return room.Room{}, room.ErrNotFound
	}
	return room.Room{}, nil
}

func (c *leavingClient) Create(context.Context, room.Config) (room.Created, error) {
	c.created = true
	c.leave()
	return room.Created{}, nil
}

func (c *leavingClient) StartWithRoom(ctx context.Context, _ project.ID, _ string, _ *lkpb.CreateRoomRequest) error {
	c.started = ctx.Err() == nil
	return ctx.Err()
}

// No later request would start the egress, so the meeting would not be recorded.
func TestEgressStartsAfterTheCreatorOfItsRoomHasLeft(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	c := &leavingClient{leave: cancel}
	_, err := Rooms{Service: c, Egress: c}.Ensure(ctx, room.IDOfName("", "talk"), &lkpb.CreateRoomRequest{Name: "talk", Egress: &lkpb.RoomEgress{}})
	if err != nil || !c.started {
		t.Errorf("started: %t; %v", c.started, err)
	}
}

// lateNode reports its room only after the creation has timed out.
type lateNode struct {
	leavingClient
	complete func(context.Context)
}

func (n *lateNode) Create(ctx context.Context, _ room.Config) (room.Created, error) {
	n.complete = room.LateCreation(ctx)
	return room.Created{}, room.ErrUnreachable
}

// The room stays, so the client's retry finds it and starts no egress.
func TestEgressStartsInARoomThatAppearsAfterATimeout(t *testing.T) {
	n := &lateNode{}
	_, err := Rooms{Service: n, Egress: n}.Ensure(t.Context(), room.IDOfName("", "talk"), &lkpb.CreateRoomRequest{Name: "talk", Egress: &lkpb.RoomEgress{}})
	if err == nil || n.started {
		t.Fatalf("before the room exists, started: %t; %v", n.started, err)
	}

	n.complete(t.Context())
	if !n.started {
		t.Error("the room has no egress")
	}
}
