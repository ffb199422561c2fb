package span

import (
	"strings"
	"testing"

	"github.com/fjord-media/fjord/cluster/internal/replica"
	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/rules/admit"
)

func TestOnlyAClientWithAnIDIsToldOfAnEncoder(t *testing.T) {
	encoder := replica.Presence{Signaling: room.SignalingHTTP}
	withID, withoutID := &connection{client: room.Client{ID: "c"}}, &connection{}

	if text := withID.replacementText(encoder); !strings.Contains(text, admit.OtherDevice) {
		t.Errorf("a client with an id is told %q", text)
	}
	for _, text := range []string{withoutID.replacementText(encoder), withID.replacementText(replica.Presence{})} {
		if text != room.ErrPeerConnected.Error() {
			t.Errorf("%q, want %q", text, room.ErrPeerConnected)
		}
	}
}
