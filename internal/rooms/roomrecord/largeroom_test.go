package roomrecord

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/room"
)

func (d *desk) addVisitor(t *testing.T, peer, subject string) {
	t.Helper()
	_, err := d.edit().AddPeer(peer, room.PeerConfig{Identity: room.Identity{Subject: subject}, Issued: d.now.UnixMilli()})
	if err != nil {
		t.Fatal(err)
	}
}

func TestForgetSkipsRevocationsUntilTheirIdentityChanges(t *testing.T) {
	d := newDesk(room.Config{Persistent: true})
	removeAndForget := func(peers ...string) {
		for _, peer := range peers {
			if err := d.edit().RemovePeer(peer, ""); err != nil {
				t.Fatal(err)
			}
		}
		for range 3 {
			d.now = d.now.Add(Remember + time.Second)
			d.edit().Forget(never, never)
		}
	}
	for i := range 100 {
		d.addVisitor(t, fmt.Sprint(i), fmt.Sprint("visitor", i))
		removeAndForget(fmt.Sprint(i))
	}
	if d.Size() != 100 || len(d.index.unchecked) > 0 {
		t.Errorf("%d revocations, of which each Forget reads %d", d.Size(), len(d.index.unchecked))
	}
	d.addVisitor(t, "again", "visitor7")
	removeAndForget("again")
	if d.Entry("7") != nil || d.Entry("again") == nil {
		t.Error("the later revocation has not replaced the earlier one")
	}
}

func TestTickReadsOnlyPeersThatAreDue(t *testing.T) {
	d := newDesk(room.Config{Persistent: true})
	for i := range 100 {
		d.addVisitor(t, fmt.Sprint(i), fmt.Sprint("visitor", i))
	}
	if _, err := d.edit().AddPeer("guest", room.PeerConfig{Invited: true}); err != nil {
		t.Fatal(err)
	}
	if timed := slices.Collect(d.index.timeouts.takeDue(d.now.Add(time.Hour))); len(timed) != 1 || timed[0].ID != "guest" {
		t.Errorf("a tick reads %d peers", len(timed))
	}
	d.report("9", nil)
	var shown []string
	for _, p := range d.AttendingSnapshot([]string{"guest", "9", "3", "unknown"}).Peers {
		shown = append(shown, p.ID)
	}
	if fmt.Sprint(shown) != "[3 9 guest]" {
		t.Errorf("the snapshot has %v", shown)
	}
}
