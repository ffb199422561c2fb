package fishjam

import (
	"reflect"
	"testing"

	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/node/etf"
)

// Fishjam fails on a listing with any other module.
func TestAgentHasTheModuleOfAWebRTCPeer(t *testing.T) {
	const product = "Elixir.Fishjam."
	agent := room.Peer{
		ID: "a", Type: room.PeerAgent, Status: room.Connected, Identity: room.Identity{Agent: true},
		Subscriptions: &room.Subscriptions{Peers: []string{"b"}, Tracks: []string{}},
	}
	term := peerTerm(product, agent)
	if module := field(term.(etf.Map), "type"); module != etf.Atom("Elixir.Fishjam.Peer.WebRTC") {
		t.Errorf("the module is %v", module)
	}
	if parsed, err := parsePeer(term); err != nil || !reflect.DeepEqual(parsed, room.Peer{ID: "a", Type: room.PeerWebRTC, Status: room.Connected}) {
		t.Errorf("%+v, %v", parsed, err)
	}
}
