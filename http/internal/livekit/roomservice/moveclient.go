package roomservice

import (
	"context"
	"errors"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/fjord-media/fjord/http/internal/livekit/rtc"
	"github.com/fjord-media/fjord/http/internal/livekit/twirp"
	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/wire/livekit/lkpb"
)

const (
	// readyWait is how long a move waits for a client that is connecting or resuming.
	readyWait  = 5 * time.Second
	readyRetry = 200 * time.Millisecond
	// tracksWait is how long the response waits for the tracks of a client that the destination lists.
	tracksWait = 2 * time.Second
	// arrivalWait is how long the response waits for the client in its destination. Server SDKs give up after 10 s.
	arrivalWait = 8 * time.Second
	// responseTime, from the request on, ends tracksWait early, so that those SDKs still learn of a slow move's success.
	responseTime = 8 * time.Second
	// causeWait is how long a client that its room lists may take to open its websocket.
	causeWait = time.Second
)

// departure is a client that has been asked to join its destination.
type departure struct {
	sid       string // in the room that it leaves
	formerSID string // see rtc.Sessions.Move
	tracks    int    // that it has published
	requested time.Time
}

func (m Mover) moveClient(ctx context.Context, req *lkpb.MoveParticipantRequest) error {
	release, err := m.Clients.Claim(ctx, m.Nodes, rtc.Place{Room: m.roomID(req.DestinationRoom), Identity: req.Identity})
	if err != nil {
		return moveError(req, err)
	}
	defer release()

	for began := time.Now(); ; time.Sleep(readyRetry) {
		p, err := service{Rooms: m.Rooms}.find(ctx, m.roomID(req.Room), req.Identity)
		if err != nil {
			return err
		}

		d, err := m.sendOff(ctx, req, p)
		if err == nil {
			d.requested = began
			// The claim must last until the client arrives, also if the backend no longer waits.
			return m.awaitArrival(context.WithoutCancel(ctx), req, d)
		}
		if !errors.Is(err, rtc.ErrAway) || time.Since(began) > readyWait || ctx.Err() != nil {
			return moveError(req, err)
		}
	}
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
		d.formerSID, err = m.Clients.Move(ctx, m.Nodes, rtc.Move{Project: m.project, To: req.DestinationRoom, Profile: profile, Info: encoded})
		return err
	})
	return d, err
}

// awaitArrival succeeds only if the destination lists the client's new session.
func (m Mover) awaitArrival(ctx context.Context, req *lkpb.MoveParticipantRequest, d departure) error {
	ctx, cancel := context.WithTimeout(ctx, arrivalWait)
	defer cancel()

	var arrived bool
	var returnedAs string // its new sid in the old room
	room.Await(ctx, arrivalWait, func(ctx context.Context) bool {
		there, here := m.sidIn(ctx, req.DestinationRoom, req.Identity), m.sidIn(ctx, req.Room, req.Identity)
		arrived = arrived || (there != "" && there != d.formerSID)
		if here != d.sid {
			returnedAs = here
		}
		return returnedAs != "" || (arrived && here == "")
	})

	switch {
	case arrived:
		m.awaitTracks(ctx, req, d)
		return nil
	case returnedAs != "":
		return m.returnError(ctx, req, returnedAs)
	}
	return twirp.Errorf(twirp.Unavailable, "%q has left %q, but has not joined the room %q within %v; it may still arrive",
		req.Identity, req.Room, req.DestinationRoom, arrivalWait)
}

// returnError blames the destination only if that has refused the client.
func (m Mover) returnError(ctx context.Context, req *lkpb.MoveParticipantRequest, sid string) error {
	var refusal string
	room.Await(ctx, causeWait, func(ctx context.Context) (known bool) {
		refusal, known = m.Clients.TurnedBack(ctx, m.Nodes, sid)
		return known
	})

	if refusal == "" {
		return twirp.Errorf(twirp.Unavailable, "the client of %q has joined %q again instead of %q; repeat the request", req.Identity, req.Room, req.DestinationRoom)
	}
	return twirp.Errorf(twirp.Unavailable, "%q could not join the room %q (%s), and is back in %q", req.Identity, req.DestinationRoom, refusal, req.Room)
}

// awaitTracks lets the backend's next request find the tracks. The client has moved even if the wait ends first.
func (m Mover) awaitTracks(ctx context.Context, req *lkpb.MoveParticipantRequest, d departure) {
	room.Await(ctx, min(tracksWait, responseTime-time.Since(d.requested)), func(ctx context.Context) bool {
		p, err := service{Rooms: m.Rooms}.find(ctx, m.roomID(req.DestinationRoom), req.Identity)
		return err != nil || len(p.Published()) >= d.tracks
	})
}

// sidIn is empty unless a room lists the identity.
func (m Mover) sidIn(ctx context.Context, name, identity string) string {
	p, err := service{Rooms: m.Rooms}.find(ctx, m.roomID(name), identity)
	if err != nil {
		return ""
	}
	profile, _ := p.Profile()
	return profile.SID
}
