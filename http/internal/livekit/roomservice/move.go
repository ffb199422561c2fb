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
	"github.com/fjord-media/fjord/http/internal/livekit/rtc"
	"github.com/fjord-media/fjord/http/internal/livekit/twirp"
	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/rules/admit"
	"github.com/fjord-media/fjord/internal/rules/project"
	"github.com/fjord-media/fjord/internal/services/telephony"
	"github.com/fjord-media/fjord/internal/state/nodes"
	"github.com/fjord-media/fjord/internal/wire/livekit"
	"github.com/fjord-media/fjord/internal/wire/livekit/lkpb"
)

// listedWait is how long the response to a completed move waits until this node lists the phone in its new room only.
const listedWait = 2 * time.Second

const movesOnly = "Fjord moves only the phones of SIP trunks and the users of LiveKit's client SDKs"

// Mover serves MoveParticipant, for phones and for the clients of LiveKit's SDKs.
type Mover struct {
	Rooms      rooms.Rooms
	Phones     *telephony.Service // nil: phone calls are off
	Clients    *rtc.Sessions
	Nodes      nodes.Cluster
	AutoCreate bool

	project project.ID // of both rooms of one request
}

func (m Mover) roomID(name string) room.ID { return room.IDOfName(m.project, name) }

// Register adds the method to a mux.
func (m Mover) Register(mux *twirp.Mux[auth.Claims]) {
	m.Rooms.Persistent = false // like the room of any call
	twirp.Handle(mux, prefix+"MoveParticipant", twirp.ProjectChange, m.move)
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
	m.project = c.Caller.Project
	p, err := service{Rooms: m.Rooms}.find(ctx, m.roomID(req.Room), req.Identity)
	if err != nil {
		return nil, err
	}

	profile, own := p.Profile()
	kind := p.Participant.Participant().Kind
	hasOwnTask := kind == lkpb.ParticipantInfo_AGENT || kind == lkpb.ParticipantInfo_EGRESS // which ends with its room

	switch {
	case p.Peer == nil:
		err = twirp.Errorf(twirp.Unimplemented, "%s, and %q is a component of type %s", movesOnly, req.Identity, p.Type)
	case kind == lkpb.ParticipantInfo_SIP && profile.Hosted:
		err = m.movePhone(ctx, req, profile)
	case !own || profile.Hosted || hasOwnTask:
		err = twirp.Errorf(twirp.Unimplemented, "%s, and %q is another participant, of the kind %s", movesOnly, req.Identity, kind)
	default:
		err = m.moveClient(ctx, req)
	}
	if err != nil {
		return nil, err
	}
	return &emptypb.Empty{}, nil
}

// intoDestination repeats a move after creating its destination. It creates that only then, so that a refusal leaves no empty room.
func (m Mover) intoDestination(ctx context.Context, req *lkpb.MoveParticipantRequest, move func() error) error {
	err := move()
	if !errors.Is(err, room.ErrNotFound) || !m.AutoCreate {
		return err
	}

	if _, err = m.Rooms.Ensure(ctx, m.roomID(req.DestinationRoom), &lkpb.CreateRoomRequest{Name: req.DestinationRoom}); err != nil {
		return err
	}
	return move()
}

func (m Mover) movePhone(ctx context.Context, req *lkpb.MoveParticipantRequest, profile livekit.Profile) error {
	if m.Phones == nil {
		return twirp.Errorf(twirp.FailedPrecondition, "on the node of this request, %v", telephony.ErrOff)
	}

	move := telephony.Move{
		SID: profile.SID, From: m.roomID(req.Room), To: m.roomID(req.DestinationRoom),
		Identity: req.Identity, Name: profile.Name, Metadata: profile.Metadata, Attributes: maps.Clone(profile.Attributes),
		Overwritten: profile.Overwritten,
	}
	err := m.intoDestination(ctx, req, func() error { return m.Phones.Move(ctx, move) })
	if err != nil {
		return moveError(req, err)
	}

	m.awaitListed(ctx, move)
	return nil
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
	case is(telephony.ErrMoving, rtc.ErrMoving, rtc.ErrTooLarge, admit.ErrNoDialect, room.ErrNoIdentities, room.ErrPeersDisabled):
		code = twirp.FailedPrecondition
	case is(rtc.ErrAway):
		code = twirp.Unavailable
	}
	return twirp.Errorf(code, "cannot move %q to the room %q: %v", req.Identity, req.DestinationRoom, err)
}
