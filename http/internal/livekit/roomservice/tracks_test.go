package roomservice

import (
	"context"
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/wire/livekit"
	"github.com/fjord-media/fjord/internal/wire/livekit/lkpb"
)

// mutedRoom has one track, which its peer and the server can each mute. Its peer obeys any command as an unmute.
type mutedRoom struct {
	room.Service
	peer             room.Peer
	byPeer, byServer bool
}

func (m *mutedRoom) Get(context.Context, room.ID) (room.Room, error) {
	track := room.Track{ID: "t", Type: "audio"}
	if m.byServer {
		track.MutedBy = mutedByServer
	} else if m.byPeer {
		track.MutedBy = "peer"
	}

	p := m.peer
	p.Tracks = []room.Track{track}
	return room.Room{ID: "r", Peers: []room.Peer{p}}, nil
}

func (m *mutedRoom) Moderate(_ context.Context, _ room.ID, a room.Action) error {
	if mute, ok := a.(room.MuteTrack); ok {
		m.byServer = mute.Muted
	} else {
		m.byPeer = false
	}
	return nil
}

func TestUnmute(t *testing.T) {
	other := room.Peer{ID: "a", Status: room.Connected, Identity: room.Identity{Subject: "ana"}}
	sdk := other
	sdk.Identity.Attributes, sdk.Metadata = `{"livekitKind":"standard"}`, livekit.Profile{SID: livekit.NewParticipantSID("a")}.Encode()
	encoder := sdk
	encoder.Metadata = livekit.Profile{SID: livekit.NewParticipantSID("a"), Hosted: true}.Encode()

	for name, c := range map[string]struct {
		room           mutedRoom
		enabled, stays bool
		refusal        string
	}{
		"off":                       {room: mutedRoom{peer: sdk, byPeer: true}, stays: true, refusal: "FJ_LIVEKIT_ENABLE_REMOTE_UNMUTE"},
		"off, not muted":            {room: mutedRoom{peer: sdk}, refusal: "FJ_LIVEKIT_ENABLE_REMOTE_UNMUTE"},
		"off, muted by both":        {room: mutedRoom{peer: sdk, byPeer: true, byServer: true}, stays: true},
		"on":                        {room: mutedRoom{peer: sdk, byPeer: true}, enabled: true},
		"on, muted by both":         {room: mutedRoom{peer: sdk, byPeer: true, byServer: true}, enabled: true},
		"an encoder":                {room: mutedRoom{peer: encoder, byPeer: true}, enabled: true, stays: true, refusal: "does not use a LiveKit SDK"},
		"another client":            {room: mutedRoom{peer: other, byPeer: true}, enabled: true, stays: true, refusal: "does not use a LiveKit SDK"},
		"another client, not muted": {room: mutedRoom{peer: other}, enabled: true},
	} {
		synctest.Test(t, func(t *testing.T) {
			s := service{Service: &c.room, options: Options{RemoteUnmute: c.enabled}}
			response, err := s.muteTrack(t.Context(), "r", &lkpb.MuteRoomTrackRequest{Identity: "ana", TrackSid: livekit.TrackSID("a", "t")})
			if (err != nil) != (c.refusal != "") || (err != nil && !strings.Contains(err.Error(), c.refusal)) {
				t.Errorf("%s: %v, want %q", name, err, c.refusal)
			}
			if c.room.byServer || c.room.byPeer != c.stays || (err == nil && response.Track.Muted != c.stays) {
				t.Errorf("%s: the track is %+v, and the response %v", name, c.room, response)
			}
		})
	}
}

// unpublishingRoom loses its track instead of muting it.
type unpublishingRoom struct {
	room.Service
	peer room.Peer
}

func (u *unpublishingRoom) Get(context.Context, room.ID) (room.Room, error) {
	return room.Room{ID: "r", Peers: []room.Peer{u.peer}}, nil
}

func (u *unpublishingRoom) Moderate(context.Context, room.ID, room.Action) error {
	u.peer.Tracks = nil
	return nil
}

func TestMuteOfATrackThatEndsMeanwhileFailsAtOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		peer := room.Peer{ID: "a", Status: room.Connected, Identity: room.Identity{Subject: "ana"}, Tracks: []room.Track{{ID: "t", Type: "audio"}}}
		s := service{Service: &unpublishingRoom{peer: peer}}

		began := time.Now()
		_, err := s.muteTrack(t.Context(), "r", &lkpb.MuteRoomTrackRequest{Identity: "ana", TrackSid: livekit.TrackSID("a", "t"), Muted: true})
		if took := time.Since(began); !errors.Is(err, room.ErrTrackNotFound) || took > 0 {
			t.Errorf("%v after %v, want %v at once", err, took, room.ErrTrackNotFound)
		}
	})
}
