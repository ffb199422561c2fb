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

func TestCountingDecodesEachPeerOnce(t *testing.T) {
	allocations := func(peers int) float64 {
		r := room.Room{Peers: make([]room.Peer, peers)}
		for i := range r.Peers {
			r.Peers[i] = room.Peer{
				ID: "ana", Status: room.Connected, Metadata: livekit.Profile{SID: livekit.NewParticipantSID("ana")}.Encode(),
				Identity: room.Identity{Attributes: `{"` + livekit.KindAttribute + `":"standard"}`},
			}
			r.Peers[i].ShareDecoded(new(livekit.Decoded))
		}
		if got := Describe(r).NumParticipants; int(got) != peers {
			t.Errorf("%d participants, want %d", got, peers)
		}
		return testing.AllocsPerRun(10, func() { Describe(r) })
	}

	// Decoding a peer takes more than ten.
	if few, many := allocations(1), allocations(100); many > few+2*100 {
		t.Errorf("%v allocations for 100 peers, and %v for one", many, few)
	}
}
