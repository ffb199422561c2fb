package egress

import (
	"context"
	"errors"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/fjord-media/fjord/http/internal/livekit/twirp"
	"github.com/fjord-media/fjord/internal/component"
	roomtype "github.com/fjord-media/fjord/internal/rooms/roomtype"
	"github.com/fjord-media/fjord/internal/wire/livekit/lkpb"
	"github.com/fjord-media/fjord/room"
)

// requestOfRoom reads the egress of a new room, under that room's name.
func requestOfRoom(req *lkpb.CreateRoomRequest) (request, error) {
	e := proto.CloneOf(req.Egress)
	switch {
	case e.RoomEgress != nil && e.Room != nil:
		return request{}, twirp.Errorf(twirp.InvalidArgument, "egress may have only one of room and room_egress")
	case e.RoomEgress != nil:
		e.RoomEgress.RoomName = req.Name
		return translate(e.RoomEgress)
	}
	e.Room.RoomName = req.Name
	return readRequest(e.Room), nil
}

// Check implements rooms.Egress.
func (a API) Check(req *lkpb.CreateRoomRequest) error {
	if a.Tracker == nil {
		return twirp.Errorf(twirp.Unimplemented, "this server has no Egress service")
	}
	r, err := requestOfRoom(req)
	if err == nil {
		err = r.check()
	}
	if err != nil {
		return err
	}
	_, _, err = r.plan("RM_check", nil)
	return err
}

// StartWithRoom implements rooms.Egress. A joining client has no way to tell the application of a
// failure, so the list, the webhooks and the log have it.
func (a API) StartWithRoom(ctx context.Context, roomSID string, req *lkpb.CreateRoomRequest) error {
	r, err := requestOfRoom(req)
	if err != nil {
		return err
	}
	own, failure := a.hooksOf(ctx, r.Webhooks)
	first, configs, err := r.plan(roomSID, own)
	if err != nil { // Check has passed, so only the room's sid can have made a path too long
		a.Tracker.options.Records.Logger.ErrorContext(ctx, "Cannot start the egress of a new room", "room_name", req.Name, "reason", err)
		return err
	}
	if failure == nil {
		failure = a.launchInNewRoom(ctx, r, first, configs)
	}
	if failure == nil {
		return nil
	}
	a.Tracker.options.Records.Logger.ErrorContext(ctx, "Cannot start the egress of a new room", "room_id", first.Room, "egress_id", first.Egress, "reason", failure)
	if !errors.Is(failure, room.ErrUnreachable) && ctx.Err() == nil { // after a timeout it may run, and the sweep ends it if it does not
		first = first.failed(failure, time.Now())
	}
	a.Tracker.tell(first, time.Now())
	a.Tracker.Flush(ctx)
	return failure
}

// SkipWithRoom implements rooms.Egress.
func (a API) SkipWithRoom(ctx context.Context, req *lkpb.CreateRoomRequest) {
	a.Tracker.options.Records.Logger.WarnContext(ctx, "A reconnecting client has created its room again, without the egress of its token. To record the room, call StartRoomCompositeEgress",
		"room_name", req.Name)
}

func (r record) failed(cause error, now time.Time) record {
	for kind := range r.Outputs {
		r = r.with(kind, output{Stage: component.Ended, Updated: now.UnixNano(), Error: textOf(cause)})
	}
	return r
}

func (a API) launchInNewRoom(ctx context.Context, r request, first record, configs []roomtype.ComponentConfig) error {
	in, err := a.Rooms.Service.Get(roomtype.WithAttendingPeers(ctx), first.Room)
	if err != nil {
		return err
	}
	return a.launch(ctx, in, r, first, configs)
}
