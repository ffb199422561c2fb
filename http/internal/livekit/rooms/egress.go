package rooms

import (
	"context"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/fjord-media/fjord/http/internal/ensure"
	"github.com/fjord-media/fjord/http/internal/livekit/twirp"
	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/rules/project"
	"github.com/fjord-media/fjord/internal/rules/roomattr"
	"github.com/fjord-media/fjord/internal/wire/livekit"
	"github.com/fjord-media/fjord/internal/wire/livekit/lkpb"
)

// egressLimit bounds the start of a new room's egress.
const egressLimit = 10 * time.Second

// Egress starts an egress with its room.
type Egress interface {
	// Check refuses a request that no room can start. It does not use the network.
	Check(*lkpb.CreateRoomRequest) error
	// StartWithRoom also reports a failure as a failed egress.
	StartWithRoom(ctx context.Context, of project.ID, roomSID string, req *lkpb.CreateRoomRequest) error
	// WasStopped reports whether the backend has stopped the latest egress that equals the request's egress of the
	// whole room. It does not use the network.
	WasStopped(room.ID, *lkpb.CreateRoomRequest) bool
}

// EgressError says that a room was created, but that its egress has failed to start.
type EgressError struct{ error }

func (e *EgressError) Unwrap() error { return e.error }

// CheckEgress returns a Twirp error for the egress of a request if it cannot start in any room.
func (r Rooms) CheckEgress(req *lkpb.CreateRoomRequest) error {
	e := req.GetEgress()
	isEmpty := e.GetRoom() == nil && e.GetRoomEgress() == nil && e.GetParticipant() == nil && e.GetTracks() == nil
	switch {
	case e == nil:
		return nil
	case isEmpty || e.TrackEgress != nil || e.ParticipantEgress != nil || r.Egress == nil:
		return twirp.Errorf(twirp.Unimplemented, "of a room's egress, Fjord implements only egress.room, egress.room_egress, egress.participant and egress.tracks")
	}
	return r.Egress.Check(req)
}

// WithoutStoppedEgress is the request of a client that reconnects. It returns its argument unless the backend has
// stopped the egress of the whole room. Those of participants and tracks stay, because each join starts them again.
func (r Rooms) WithoutStoppedEgress(id room.ID, req *lkpb.CreateRoomRequest) *lkpb.CreateRoomRequest {
	if req.GetEgress() == nil || r.Egress == nil || !r.Egress.WasStopped(id, req) {
		return req
	}

	rest := proto.CloneOf(req)
	rest.Egress.Room, rest.Egress.RoomEgress = nil, nil
	if rest.Egress.Participant == nil && rest.Egress.Tracks == nil {
		rest.Egress = nil
	}
	return rest
}

// ensureWithEgress starts the egress once, because only one request creates the room. No later request
// would start it, so this one continues when its client has left, or when the room appears after a timeout.
// If this node is killed between the creation and the start, the room has no egress.
func (r Rooms) ensureWithEgress(ctx context.Context, c ensure.Creation, req *lkpb.CreateRoomRequest, get func(context.Context) (room.Room, error)) (room.Room, error) {
	sid := livekit.Room(string(c.Config.RoomID), roomattr.Decode(c.Config.Attributes)).Sid
	start := func(ctx context.Context) error {
		return r.Egress.StartWithRoom(ctx, project.Of(c.Config.RoomID), sid, req)
	}
	ctx = room.WithLateCreation(context.WithoutCancel(ctx), func(ctx context.Context) {
		ctx, cancel := context.WithTimeout(ctx, egressLimit)
		defer cancel()
		_ = start(ctx) // it reports a failed egress itself
	})

	created := false
	c.Created = func() { created = true }
	found, err := ensure.Room(ctx, r.Service, c, get)
	if !created {
		return found, err
	}
	ctx, cancel := context.WithTimeout(ctx, egressLimit)
	defer cancel()
	if err := start(ctx); err != nil {
		return found, &EgressError{err}
	}
	return get(ctx) // with the egress's components
}
