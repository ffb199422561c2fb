package roomrecord

import (
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/rules/admit"
)

func TestHostWithAnIdentityHasNoSession(t *testing.T) {
	d := newDesk(room.Config{})
	d.connect(t, "host", invited("host", true))
	d.must(t, room.SetIdentity{Peer: "host", Subject: "ana"})
	d.drop("host")
	if away := d.Passes().Away("ana", d.now); len(away) != 1 || away[0].Host {
		t.Errorf("%+v", away)
	}
}

func TestStreamKeyOutlastsTheRevocationOfItsGuest(t *testing.T) {
	d := newDesk(room.Config{})
	d.connect(t, "guest", invited("guest", false))
	d.revoke(t, d.now.UnixMicro())
	d.must(t, room.Retain{Peer: "guest"})
	d.drop("guest")
	d.command(t, admit.Leave, "guest")
	if err := d.edit().Enter("guest", admit.Ticket{}); err != nil {
		t.Error(err)
	}
}

func TestAliasesEndOnlyWithARemoval(t *testing.T) {
	for _, isRemoved := range []bool{false, true} {
		d := newDesk(room.Config{})
		d.connect(t, "first", joinToken("ana", d.now))
		p := d.Entry("first").Peer
		p.Aliases = d.edit().enable([]string{"merged"})
		d.edit().Merge(Update{Header: d.Header, Peers: []Peer{p}})
		if d.resolve("merged") == nil {
			t.Fatal("the alias has not arrived")
		}

		if d.command(t, admit.End, ""); isRemoved {
			d.edit().remove(d.Entry("first").Peer, Removal{At: d.now.UnixMilli()})
		}
		d.wait(time.Second)
		d.connect(t, "second", joinToken("ana", d.now))
		if (d.resolve("merged") == nil) != isRemoved {
			t.Errorf("removed %t: %+v", isRemoved, d.Entry("second").Aliases)
		}
	}
}

func TestRemovedGuestIsNotRememberedForItsRestriction(t *testing.T) {
	d := newDesk(room.Config{})
	d.connect(t, "guest", invited("guest", false))
	d.must(t, room.SetPermissions{Peer: "guest", Permissions: room.Publishing(false)})
	_ = d.edit().RemovePeer("guest", "")
	if d.wait(2 * Remember); d.Size() > 0 {
		t.Errorf("the room has %+v", d.Entry("guest"))
	}
}
