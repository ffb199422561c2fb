package roomrecord

import (
	"encoding/json"
	"testing"

	"github.com/fjord-media/fjord/internal/room"
)

// A node of release 1528153 passes records on without the fields that it does not know.
func TestOptionsSurviveAnOlderNode(t *testing.T) {
	at := Stamp{Time: 1, Node: "a"}
	stripped := Peer{ID: "p", Added: at}
	full := stripped
	full.Identity = Register[room.Identity]{at, room.Identity{Agent: true}}
	full.Options = optionsOf(room.PeerConfig{SampleRate: 24000, Metadata: "m", Subscriptions: room.SubscriptionsOf(nil)})
	full.Subscriptions.Values = map[string]Switch{"peer q": {At: at, Value: true}}
	want := room.PeerConfig{
		Type: room.PeerAgent, Identity: full.Identity.Value, SampleRate: 24000, Metadata: json.RawMessage(`"m"`),
		Subscriptions: &room.Subscriptions{Peers: []string{"q"}, Tracks: []string{}},
	}
	for _, order := range [][2]Peer{{stripped, full}, {full, stripped}} {
		var second Peer
		if err := json.Unmarshal(encode(order[1]), &second); err != nil {
			t.Fatal(err)
		}
		p := order[0]
		if p.Merge(second); string(encode(p.Config())) != string(encode(want)) {
			t.Errorf("%+v", p.Config())
		}
	}
}
