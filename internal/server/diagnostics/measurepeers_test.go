package diagnostics

import (
	"testing"

	"github.com/fjord-media/fjord/sfu"
)

func TestOnlyWebRTCPeersNeedAMediaPath(t *testing.T) {
	m, track := &measurer{s: &Reporter{}}, []sfu.PublishedStats{{}}
	rooms := []sfu.RoomStats{{ID: "r", Endpoints: []sfu.EndpointStats{
		{ID: "file", Published: track},
		{ID: "agent", Published: track, Identity: sfu.Identity{Agent: true}},
		{ID: "blocked", Published: track, Bandwidth: 300_000},
	}}}
	m.measurePeers(rooms, 0, true)
	peers := m.measurePeers(rooms, 10, false)
	if len(peers) != 2 || peers[0].Peer != "blocked" || !peers[0].NoMedia || peers[1].Peer != "agent" || peers[1].NoMedia {
		t.Errorf("%+v", peers)
	}
}
