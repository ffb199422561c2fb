package roomactor

import (
	"errors"
	"maps"
	"strings"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/rules/roomattr"
)

func TestAttributesAreStoredAndReachThePeers(t *testing.T) {
	n := boot(t, t.TempDir())
	id := n.create(t, room.Config{Persistent: true, Attributes: `{"a":"1","b":"2"}`})
	peer, err := n.AddPeer(t.Context(), id, room.PeerConfig{Type: room.PeerWebRTC})
	must(t, errors.Join(err, n.Moderate(t.Context(), id, room.SetAttributes{Changes: map[string]string{"a": "", "c": "3"}})))
	if err := n.Moderate(t.Context(), id, room.SetAttributes{Changes: map[string]string{"d": strings.Repeat("x", roomattr.MaxBytes)}}); !errors.Is(err, room.ErrTooLarge) {
		t.Error(err)
	}
	for _, n := range []*node{n, afterCrash(t, n)} {
		ofPeer := n.rulesOfPeer(t, id, peer.ID).RoomAttributes
		if got, want := n.Snapshot(id).Attributes, map[string]string{"b": "2", "c": "3"}; !maps.Equal(got, want) || !maps.Equal(ofPeer, want) {
			t.Error(got, ofPeer)
		}
	}
}

func TestDepartureTimeoutIgnoresAuxiliaryPeers(t *testing.T) {
	onSimulatedTime(t, func(t *testing.T) {
		p := startPeople(t, room.Config{
			MaxPeers: new(1), PeerlessPurgeTimeout: new(300), PeerDisconnectedTimeout: new(10),
			Attributes: roomattr.Encode(map[string]string{roomattr.DepartureTimeout: "20", roomattr.Auxiliary: "kind=bot"}),
		})
		join := func(name string, attributes room.Attributes) room.PeerSession {
			peer, err := p.signed(name, 0, attributes)
			must(t, err)
			_, session := p.join(peer.ID)
			return session
		}
		expect := func(after time.Duration, exists bool) {
			t.Helper()
			if time.Sleep(after); p.Has(p.room) != exists {
				t.Fatalf("exists: %t", !exists)
			}
		}
		first := join("first", `{"kind":"bot"}`)
		expect(299*time.Second, true)
		ana := join("ana", `{"name":"bot"}`)
		join("second", `{"kind":"bot"}`)
		expect(400*time.Second, true)
		ana.Gone(nil)
		expect(19*time.Second, true)
		first.Gone(nil)
		expect(2*time.Second, false)
	})
}
