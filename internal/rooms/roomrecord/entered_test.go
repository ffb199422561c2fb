package roomrecord

import (
	"encoding/json"
	"os"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/room"
)

func TestFirstEntryLastsUntilThePeerIsGone(t *testing.T) {
	d := newDesk(room.Config{})
	add := func() {
		t.Helper()
		_, err := d.edit().AddPeer("ana", room.PeerConfig{Invited: true, GuestID: "ana"})
		if err != nil {
			t.Fatal(err)
		}
	}
	expect := func(when string, want time.Time) {
		t.Helper()
		if got := d.Entry("ana").EnteredAt(); !got.Equal(want) {
			t.Errorf("%s: entered at %v, want %v", when, got, want)
		}
	}

	add()
	expect("before it connects", time.Time{})

	d.now = d.now.Add(10 * time.Second)
	first := d.now
	for range 2 {
		d.report("ana", nil)
		d.report("ana", room.PeerDisconnected{})
		d.now = d.now.Add(10 * time.Second)
		expect("while it is away", first)
	}
	stored := stored(&d.Record, d.Entry("ana"))
	if got := new(stored.peer()).EnteredAt(); !got.Equal(first) {
		t.Errorf("the disk has %v, want %v", got, first)
	}

	d.edit().expire(d.Entry("ana").Peer)
	add()
	expect("after it has lost its place", time.Time{})
	d.report("ana", nil)
	expect("on its next visit", d.now)
}

// See docs/develop/formats.md.
func TestStoredPeerHasItsFirstEntry(t *testing.T) {
	var stored storedPeer
	text, err := os.ReadFile("../../../testdata/formats/entered-1/peer.json")
	if err == nil {
		err = json.Unmarshal(text, &stored)
	}
	if got := new(stored.peer()).EnteredAt(); err != nil || !got.Equal(time.Unix(1e9+60, 0)) {
		t.Errorf("entered at %v: %v", got, err)
	}
}
