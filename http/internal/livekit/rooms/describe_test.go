package rooms

import (
	"encoding/json"
	"testing"

	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/wire/livekit"
	"github.com/fjord-media/fjord/internal/wire/livekit/lkpb"
)

func TestTracksOfAnEarlierSessionAreNotListed(t *testing.T) {
	earlier, sid := livekit.NewParticipantSID("ana"), livekit.NewParticipantSID("ana")
	track := func(participant, name string) room.Track {
		return room.Track{ID: livekit.NewTrackSID("ana"), Type: "audio", Metadata: livekit.TrackMetadata(participant, &lkpb.TrackInfo{Name: name})}
	}
	peer := &room.Peer{
		ID: "ana", Metadata: json.RawMessage(livekit.Profile{SID: sid}.Encode()), Tracks: []room.Track{track(earlier, "old")},
		Identity: room.Identity{Attributes: `{"` + livekit.KindAttribute + `":"standard"}`},
	}
	if p := OfPeer(peer); len(p.Info().Tracks) > 0 || p.Role().Publishes {
		t.Errorf("before it publishes: %v, %+v", p.Info(), p.Role())
	}
	peer.Tracks = append(peer.Tracks, track(sid, "new"), track("", "of release 0.4.0"))
	if tracks := OfPeer(peer).Info().Tracks; len(tracks) != 2 || tracks[0].Name != "new" {
		t.Errorf("got %v", tracks)
	}
}
