package roomservice

import (
	"context"
	"errors"
	"slices"

	"google.golang.org/protobuf/types/known/emptypb"

	"github.com/fjord-media/fjord/http/internal/livekit/rooms"
	"github.com/fjord-media/fjord/http/internal/livekit/twirp"
	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/wire/livekit"
	"github.com/fjord-media/fjord/internal/wire/livekit/lkpb"
)

// mutedByServer is a value of room.Track.MutedBy.
const mutedByServer = "server"

func (p participant) track(sid string) (room.Track, error) {
	for _, t := range p.Published() {
		if livekit.TrackSID(p.ID, t.ID) == sid {
			return t, nil
		}
	}
	return room.Track{}, room.ErrTrackNotFound
}

func (s service) muteTrack(ctx context.Context, id room.ID, req *lkpb.MuteRoomTrackRequest) (*lkpb.MuteRoomTrackResponse, error) {
	p, err := s.findPeer(ctx, id, req.Identity)
	if err != nil {
		return nil, err
	}
	track, err := p.track(req.TrackSid)
	if err != nil {
		return nil, err
	}

	switch {
	case !req.Muted:
		track, err = s.unmute(ctx, p, track)
	case p.mutesItself():
		track, err = s.askToMute(ctx, p, track, true)
	default:
		track, err = s.muteAtServer(ctx, p, track, true)
	}
	if err != nil {
		return nil, err
	}
	return &lkpb.MuteRoomTrackResponse{Track: p.Track(track)}, nil
}

// mutesItself is true for a LiveKit client, which follows the backend's requests. Other clients
// can only be muted at the server.
func (p participant) mutesItself() bool {
	profile, own := p.Profile()
	return own && !profile.Hosted
}

// unmute always lifts the server's mute. Only with RemoteUnmute does it turn on what a client has turned off.
func (s service) unmute(ctx context.Context, p participant, track room.Track) (_ room.Track, err error) {
	lifts := track.MutedBy == mutedByServer
	if lifts {
		if track, err = s.muteAtServer(ctx, p, track, false); err != nil {
			return track, err
		}
	}

	switch {
	case s.options.RemoteUnmute && p.mutesItself():
		return s.askToMute(ctx, p, track, false)
	case lifts, s.options.RemoteUnmute && track.MutedBy == "":
		return track, nil
	case s.options.RemoteUnmute:
		return track, twirp.Errorf(twirp.FailedPrecondition, "the participant does not use a LiveKit SDK, so only it can unmute a track that it has muted")
	}
	return track, twirp.Errorf(twirp.FailedPrecondition, "remote unmute not enabled: only the participant can unmute its track, unless FJ_LIVEKIT_ENABLE_REMOTE_UNMUTE is true")
}

func (s service) askToMute(ctx context.Context, p participant, track room.Track, muted bool) (room.Track, error) {
	sid := livekit.TrackSID(p.ID, track.ID)
	if err := s.command(ctx, p, livekit.Command{Mute: &lkpb.MuteTrackRequest{Sid: sid, Muted: muted}}); err != nil {
		return track, err
	}
	return s.awaitTrack(ctx, p, sid, func(t room.Track) bool { return (t.MutedBy != "") == muted })
}

func (s service) muteAtServer(ctx context.Context, p participant, track room.Track, muted bool) (room.Track, error) {
	if err := s.do(ctx, p.room, room.MuteTrack{Peer: p.ID, Track: track.ID, Muted: muted}); err != nil {
		return track, err
	}
	return s.awaitTrack(ctx, p, livekit.TrackSID(p.ID, track.ID), func(t room.Track) bool {
		if muted {
			return t.MutedBy != ""
		}
		return t.MutedBy != mutedByServer
	})
}

// awaitTrack reads a track until done, or until it is gone.
func (s service) awaitTrack(ctx context.Context, p participant, sid string, done func(room.Track) bool) (room.Track, error) {
	p, err := s.await(ctx, p, func(p participant) bool {
		t, gone := p.track(sid)
		return gone != nil || done(t)
	}, func(participant) bool { return false })
	if err != nil {
		return room.Track{}, err
	}
	return p.track(sid)
}

func (s service) updateSubscriptions(ctx context.Context, id room.ID, req *lkpb.UpdateSubscriptionsRequest) (*emptypb.Empty, error) {
	p, err := s.findPeer(ctx, id, req.Identity)
	if err != nil {
		return nil, err
	}
	sids := req.TrackSids
	for _, of := range req.ParticipantTracks {
		sids = append(sids, of.GetTrackSids()...)
	}
	if _, own := p.Profile(); own {
		return &emptypb.Empty{}, s.command(ctx, p, livekit.Command{Subscribe: &lkpb.UpdateSubscription{TrackSids: sids, Subscribe: req.Subscribe}})
	}

	r, err := s.Service.Get(room.WithAttendingPeers(ctx), id)
	if err != nil {
		return nil, err
	}
	action := room.Subscribe{Peer: p.ID, Remove: !req.Subscribe}
	for publisher := range rooms.Participants(r) {
		for _, t := range publisher.Tracks {
			if slices.Contains(sids, livekit.TrackSID(publisher.ID, t.ID)) {
				action.To.Tracks = append(action.To.Tracks, t.ID)
			}
		}
	}
	if len(action.To.Tracks) == 0 {
		return nil, room.ErrTrackNotFound
	}
	if err = s.do(ctx, id, action); errors.Is(err, room.ErrNotManual) {
		err = twirp.Errorf(twirp.FailedPrecondition, "the participant does not use a LiveKit SDK, and its subscribeMode is not manual")
	}
	return &emptypb.Empty{}, err
}
