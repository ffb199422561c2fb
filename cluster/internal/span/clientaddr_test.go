package span

import (
	"encoding/json"
	"net/netip"
	"testing"

	"github.com/fjord-media/fjord/internal/room"
)

func TestClientAddrReachesTheMediaNode(t *testing.T) {
	client := room.Client{ID: "c", Addr: netip.MustParseAddr("198.51.100.7")}
	text, err := json.Marshal(newJoining("room", "peer", client))
	if err != nil {
		t.Fatal(err)
	}

	var received joining
	err = json.Unmarshal(text, &received)
	if err != nil || received.client() != client {
		t.Errorf("%s: %v", text, err)
	}
}
