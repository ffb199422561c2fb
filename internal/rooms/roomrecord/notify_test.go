package roomrecord

import (
	"fmt"
	"testing"

	"github.com/fjord-media/fjord/internal/room"
)

// The owner gets both changes in one report if the first report was lost.
func TestLastMetadataPrecedesTheDisconnect(t *testing.T) {
	d := newDesk(room.Config{})
	if _, err := d.edit().AddPeer("p", room.PeerConfig{}); err != nil {
		t.Fatal(err)
	}
	d.report("p", nil)
	e, updated := d.edit(), d.Entry("p").Presence.After(room.PeerMetadataUpdated{Metadata: "last"}, "")
	e.TakeReport("p", updated.After(room.PeerDisconnected{Reason: room.Left}, ""))
	var got []string
	for _, n := range e.Effects.Notifications {
		got = append(got, fmt.Sprintf("%T", n.Event))
	}
	if fmt.Sprint(got) != "[room.PeerMetadataUpdated room.PeerDisconnected]" {
		t.Errorf("got %v", got)
	}
}
