package roomservice

import (
	"context"
	"errors"
	"slices"

	"google.golang.org/protobuf/types/known/emptypb"

	"github.com/fjord-media/fjord/http/internal/livekit/rooms"
	"github.com/fjord-media/fjord/http/internal/livekit/twirp"
	"github.com/fjord-media/fjord/internal/wire/livekit"
	"github.com/fjord-media/fjord/internal/wire/livekit/lkpb"
	"github.com/fjord-media/fjord/room"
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

// muteTrack never turns on what a participant has turned off. It does lift the server's mute, which
// is the only kind that other clients can get.
func (s service) muteTrack(ctx context.Context, id room.ID, req *lkpb.MuteRoomTrackRequest) (*lkpb.MuteRoomTrackResponse, error) {
	p, err := s.findPeer(ctx, id, req.Identity)
	if err != nil {
		return nil, err
	}
	track, err := p.track(req.TrackSid)
	switch profile, own := p.Profile(); {
	case err != nil:
	case !req.Muted && track.MutedBy != mutedByServer:
		err = twirp.Errorf(twirp.FailedPrecondition, "remote unmute not enabled: only the participant can unmute its track")
	case req.Muted && own && !profile.Hosted:
		err = s.command(ctx, p, livekit.Command{Mute: &lkpb.MuteTrackRequest{Sid: req.TrackSid, Muted: true}})
	default:
		err = s.do(ctx, id, room.MuteTrack{Peer: p.ID, Track: track.ID, Muted: req.Muted})
	}
	if err != nil {
		return nil, err
	}
	p, err = s.await(ctx, p, func(p participant) bool {
		t, gone := p.track(req.TrackSid)
		return gone != nil || req.Muted && t.MutedBy != "" || !req.Muted && t.MutedBy != mutedByServer
	}, func(participant) bool { return false })
	if err == nil {
		track, err = p.track(req.TrackSid)
	}
	return &lkpb.MuteRoomTrackResponse{Track: p.Track(track)}, err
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
	action := room.Subscribe{Peer: p.ID, Remove: !req.Subscribe}
	for _, publisher := range rooms.Participants(p.room) {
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
