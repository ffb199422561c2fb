package roomservice

import (
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"google.golang.org/protobuf/types/known/emptypb"

	"github.com/fjord-media/fjord/http/internal/livekit/auth"
	"github.com/fjord-media/fjord/http/internal/livekit/rooms"
	"github.com/fjord-media/fjord/http/internal/livekit/twirp"
	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/rules/admit"
	"github.com/fjord-media/fjord/internal/services/telephony"
	"github.com/fjord-media/fjord/internal/wire/livekit"
	"github.com/fjord-media/fjord/internal/wire/livekit/lkpb"
)

// listedWait is how long the response to a completed move waits until this node lists the phone in its new room only.
const listedWait = 2 * time.Second

// Mover serves MoveParticipant, for phones.
type Mover struct {
	Rooms      rooms.Rooms
	Phones     *telephony.Service // nil: phone calls are off
	AutoCreate bool
}

// Register adds the method to a mux.
func (m Mover) Register(mux *twirp.Mux[auth.Claims]) {
	m.Rooms.Persistent = false // like the room of any call
	twirp.Handle(mux, prefix+"MoveParticipant", m.move)
}

func checkMove(c auth.Claims, req *lkpb.MoveParticipantRequest) error {
	switch {
	case !c.Video.RoomAdmin || c.Video.Room != req.Room:
		return lacks("roomAdmin for this room")
	case c.Video.DestinationRoom != req.DestinationRoom:
		return lacks("destinationRoom for this destination_room")
	case req.DestinationRoom == req.Room:
		return twirp.Errorf(twirp.InvalidArgument, "destination_room cannot be the same as room")
	case req.Room == "":
		return twirp.Errorf(twirp.InvalidArgument, "room is required")
	case req.Identity == "":
		return twirp.Errorf(twirp.InvalidArgument, "identity is required")
	case rooms.CheckName(req.DestinationRoom) != nil:
		return twirp.Errorf(twirp.InvalidArgument, "destination_room must be a name of 1 to %d bytes", livekit.MaxName)
	}
	return nil
}

func (m Mover) move(ctx context.Context, c auth.Claims, req *lkpb.MoveParticipantRequest) (*emptypb.Empty, error) {
	if err := checkMove(c, req); err != nil {
		return nil, err
	}
	p, err := service{Rooms: m.Rooms}.find(ctx, rooms.ID(req.Room), req.Identity)
	if err != nil {
		return nil, err
	}

	profile, _ := p.Profile()
	switch kind := p.Participant.Participant().Kind; {
	case p.Peer == nil:
		return nil, twirp.Errorf(twirp.Unimplemented, "Fjord moves only the phones of SIP trunks, and %q is a component of type %s", req.Identity, p.Type)
	case kind != lkpb.ParticipantInfo_SIP || !profile.Hosted:
		return nil, twirp.Errorf(twirp.Unimplemented, "Fjord moves only the phones of SIP trunks, and %q is another participant, of the kind %s", req.Identity, kind)
	case m.Phones == nil:
		return nil, twirp.Errorf(twirp.FailedPrecondition, "on the node of this request, %v", telephony.ErrOff)
	}

	move := telephony.Move{
		SID: profile.SID, From: p.room, To: rooms.ID(req.DestinationRoom),
		Identity: req.Identity, Name: profile.Name, Metadata: profile.Metadata, Attributes: maps.Clone(profile.Attributes),
	}
	err = m.Phones.Move(ctx, move)
	if errors.Is(err, room.ErrNotFound) && m.AutoCreate { // only now, so that a refusal leaves no empty room
		if _, err = m.Rooms.Ensure(ctx, &lkpb.CreateRoomRequest{Name: req.DestinationRoom}); err == nil {
			err = m.Phones.Move(ctx, move)
		}
	}
	if err != nil {
		return nil, moveError(req, err)
	}

	m.awaitListed(ctx, move)
	return &emptypb.Empty{}, nil
}

// awaitListed lets the backend's next request find the phone. It has moved even if the wait ends first.
func (m Mover) awaitListed(ctx context.Context, move telephony.Move) {
	ctx, cancel := context.WithTimeout(ctx, listedWait)
	defer cancel()
	s := service{Rooms: m.Rooms}

	room.Await(ctx, listedWait, func(ctx context.Context) bool {
		p, err := s.find(ctx, move.To, move.Identity)
		if err != nil || len(p.Published()) == 0 {
			return false
		}
		_, err = s.find(ctx, move.From, move.Identity)
		return err != nil
	})
}

func moveError(req *lkpb.MoveParticipantRequest, err error) error {
	is := func(targets ...error) bool {
		return slices.ContainsFunc(targets, func(target error) bool { return errors.Is(err, target) })
	}
	code := twirp.CodeOf(err)

	switch {
	case is(room.ErrNotFound):
		return twirp.Errorf(twirp.NotFound, "the destination_room %q does not exist", req.DestinationRoom)
	case is(telephony.ErrNoCall):
		return twirp.Errorf(twirp.NotFound, "participant does not exist: its call has ended or moved")
	case is(room.ErrPeerConnected, room.ErrIdentityTaken):
		code, err = twirp.FailedPrecondition, room.ErrIdentityTaken
	case is(room.ErrPeerLimit, admit.ErrWaitingRoomFull):
		code = twirp.ResourceExhausted
	case is(admit.ErrLocked, admit.ErrDenied, admit.ErrWaiting, room.ErrTokenRevoked):
		code = twirp.PermissionDenied
	case is(telephony.ErrMoving, admit.ErrNoDialect, room.ErrPeersDisabled):
		code = twirp.FailedPrecondition
	}
	return twirp.Errorf(code, "cannot move %q to the room %q: %v", req.Identity, req.DestinationRoom, err)
}
