package span

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/fjord-media/fjord/cluster/internal/replica"
	"github.com/fjord-media/fjord/room"
)

func TestClientCrossesToTheMediaNode(t *testing.T) {
	for _, c := range []struct {
		client room.Client
		fields string
	}{
		{room.Client{ID: "c"}, `"ClientID":"c"}`}, // as earlier releases send it
		{room.Client{Dialect: "test", ID: "c", Agent: true}, `"ClientID":"c","Dialect":"test","Agent":true}`},
	} {
		text, err := json.Marshal(newJoining("r", "peer", c.client))
		if err != nil || !strings.HasSuffix(string(text), c.fields) {
			t.Fatalf("sent %s (%v), want it to end with %s", text, err, c.fields)
		}
		var received joining
		err = json.Unmarshal(text, &received)
		if err != nil {
			t.Fatal(err)
		}
		for _, sink := range []room.PeerSink{&remoteSocket{client: received.client()}, absentSocket{received.client()}} {
			wrapped := new(Service).newConnection(received, replica.Peer{}, sink)
			if got := room.ClientOf(wrapped); got != c.client {
				t.Errorf("%T: the room sees %+v, want %+v", sink, got, c.client)
			}
		}
	}
}
