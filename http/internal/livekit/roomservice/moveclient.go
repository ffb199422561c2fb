package roomservice

import (
	"context"
	"errors"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/fjord-media/fjord/http/internal/livekit/rooms"
	"github.com/fjord-media/fjord/http/internal/livekit/rtc"
	"github.com/fjord-media/fjord/http/internal/livekit/twirp"
	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/wire/livekit/lkpb"
)

const (
	// readyWait is how long a move waits for a client that is connecting or resuming.
	readyWait  = 3 * time.Second
	readyRetry = 200 * time.Millisecond
	// settleTime is the least age of a session that moves. An SDK that is asked to leave while it publishes
	// its tracks again forgets them.
	settleTime = time.Second
	// tracksWait is how long the response waits for those tracks, once the destination lists the client.
	tracksWait = 2 * time.Second
	// arrivalWait is how long the response waits for the client in its destination. Server SDKs give up after 10 s.
	arrivalWait = 8 * time.Second
)

// departure is a client that has been asked to join its destination.
type departure struct {
	sid       string // in the room that it leaves
	formerSID string // see rtc.Sessions.Move
	tracks    int    // that it has published
}

func (m Mover) moveClient(ctx context.Context, req *lkpb.MoveParticipantRequest) error {
	release, err := m.Clients.Claim(ctx, m.Nodes, rtc.Place{Room: rooms.ID(req.DestinationRoom), Identity: req.Identity})
	if err != nil {
		return moveError(req, err)
	}
	defer release()

	for began := time.Now(); ; time.Sleep(readyRetry) {
		p, err := m.findReady(ctx, req)
		if err != nil {
			return err
		}

		d, err := m.sendOff(ctx, req, p)
		if err == nil {
			// The claim must last until the client arrives, also if the backend no longer waits.
			return m.awaitArrival(context.WithoutCancel(ctx), req, d)
		}
		if !errors.Is(err, rtc.ErrAway) || time.Since(began) > readyWait {
			return moveError(req, err)
		}
	}
}

// findReady waits for the media connection of a client that has just joined, because SDKs put off a
// reconnection while they are connecting. A client without media may never have one.
func (m Mover) findReady(ctx context.Context, req *lkpb.MoveParticipantRequest) (p participant, err error) {
	room.Await(ctx, readyWait, func(ctx context.Context) bool {
		p, err = service{Rooms: m.Rooms}.find(ctx, rooms.ID(req.Room), req.Identity)
		if err != nil {
			return true
		}
		profile, _ := p.Profile()
		age := time.Since(time.UnixMilli(profile.JoinedAtMs))
		return (!profile.Connecting && age > settleTime) || age > readyWait
	})
	return p, err
}

func (m Mover) sendOff(ctx context.Context, req *lkpb.MoveParticipantRequest, p participant) (departure, error) {
	info := p.Info()
	encoded, err := proto.Marshal(info)
	if err != nil {
		return departure{}, err
	}

	profile, _ := p.Profile()
	profile.Permission = info.Permission // the room's record may be ahead of the profile
	d := departure{sid: profile.SID, tracks: len(p.Published())}

	err = m.intoDestination(ctx, req, func() (err error) {
		d.formerSID, err = m.Clients.Move(ctx, m.Nodes, rtc.Move{To: req.DestinationRoom, Profile: profile, Info: encoded})
		return err
	})
	return d, err
}

// awaitArrival succeeds only if the destination lists the client's new session.
func (m Mover) awaitArrival(ctx context.Context, req *lkpb.MoveParticipantRequest, d departure) error {
	ctx, cancel := context.WithTimeout(ctx, arrivalWait)
	defer cancel()

	var arrived, returned bool
	room.Await(ctx, arrivalWait, func(ctx context.Context) bool {
		there, here := m.sidIn(ctx, req.DestinationRoom, req.Identity), m.sidIn(ctx, req.Room, req.Identity)
		arrived = arrived || (there != "" && there != d.formerSID)
		returned = here != "" && here != d.sid
		return returned || (arrived && here == "")
	})

	switch {
	case arrived:
		m.awaitTracks(ctx, req, d)
		return nil
	case returned:
		return twirp.Errorf(twirp.Unavailable, "%q could not join the room %q, and is back in %q", req.Identity, req.DestinationRoom, req.Room)
	}
	return twirp.Errorf(twirp.Unavailable, "%q has left %q, but has not joined the room %q within %v; it may still arrive",
		req.Identity, req.Room, req.DestinationRoom, arrivalWait)
}

// awaitTracks lets the backend's next request find the tracks. The client has moved even if the wait ends first.
func (m Mover) awaitTracks(ctx context.Context, req *lkpb.MoveParticipantRequest, d departure) {
	room.Await(ctx, tracksWait, func(ctx context.Context) bool {
		p, err := service{Rooms: m.Rooms}.find(ctx, rooms.ID(req.DestinationRoom), req.Identity)
		return err != nil || len(p.Published()) >= d.tracks
	})
}

// sidIn is empty unless a room lists the identity.
func (m Mover) sidIn(ctx context.Context, name, identity string) string {
	p, err := service{Rooms: m.Rooms}.find(ctx, rooms.ID(name), identity)
	if err != nil {
		return ""
	}
	profile, _ := p.Profile()
	return profile.SID
}
