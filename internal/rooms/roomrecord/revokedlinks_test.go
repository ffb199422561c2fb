package roomrecord

import (
	"encoding/json"
	"errors"
	"os"
	"slices"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/rules/admit"
)

func (d *desk) revoke(t *testing.T, edition int64) {
	t.Helper()
	if err := d.edit().host(room.HostAction{Command: admit.Command{Tool: admit.Revoke, Edition: edition}}); err != nil {
		t.Fatal(err)
	}
}

func TestRevocationSparesOnlyThoseInTheCall(t *testing.T) {
	d := newDesk(room.Config{})
	d.connect(t, "earlier host", invited("earlier host", true))
	d.report("earlier host", room.PeerDisconnected{Reason: room.Left})
	d.pass(time.Minute)
	d.connect(t, "leaving host", invited("leaving host", true))
	d.report("leaving host", room.PeerDisconnected{Reason: room.Left})
	d.connect(t, "guest", invited("guest", false))
	d.connect(t, "removed", invited("removed", true))
	if _, err := d.edit().AddPeer("unused", invited("unused", false)); err != nil {
		t.Fatal(err)
	}
	d.pass(time.Second)
	edition := d.meeting.State.NextEdition(d.now.UnixMicro())
	d.revoke(t, edition)
	if err := d.edit().RemovePeer("removed", ""); err != nil {
		t.Fatal(err)
	}
	for _, id := range []string{"earlier host", "leaving host", "removed", "unused", "new"} {
		if _, err := d.edit().AddPeer(id, invited(id, true)); !errors.Is(err, room.ErrTokenRevoked) {
			t.Errorf("%s: %v", id, err)
		}
	}
	for range 3 { // each time, the guest stays for longer than a visitor is remembered, and then loses its peer
		d.pass(2 * time.Hour)
		d.report("guest", room.PeerDisconnected{Reason: room.Left})
		d.pass(room.InvitedTimeout * time.Second)
		d.pass(admit.Grace - (room.InvitedTimeout+1)*time.Second)
		d.connect(t, "guest", invited("guest", false))
	}
	d.report("guest", room.PeerDisconnected{})
	d.now = d.now.Add(admit.Grace)
	if _, err := d.edit().AddPeer("guest", invited("guest", false)); !errors.Is(err, room.ErrTokenRevoked) {
		t.Errorf("after two minutes, the guest gets %v", err)
	}

	cfg := invited("new", false)
	cfg.Entry.Edition = edition
	d.connect(t, "new", cfg)

	d.revoke(t, edition)
	if d.meeting.State.Revokes(edition) || d.Entry("new").is(roleRevoked) {
		t.Error("a repeated request has revoked its own links")
	}
	d.revoke(t, edition-1)
	if !d.meeting.State.Revokes(edition) {
		t.Error("the request of a node whose clock is behind has revoked nothing")
	}
}

func TestRevocationEmptiesTheWaitingRoomOfGuests(t *testing.T) {
	for _, admission := range []admit.Command{
		{Tool: admit.AdmitAll},
		{Tool: admit.Admit, Target: "early"},
		{Tool: admit.Configure, Settings: map[string]int{admit.WaitingRoom: 0}},
	} {
		d := newDesk(room.Config{})
		if err := d.edit().host(room.HostAction{Command: admit.Command{Tool: admit.Configure, Settings: map[string]int{admit.WaitingRoom: 1}}}); err != nil {
			t.Fatal(err)
		}
		early, late := invited("early", false), invited("late", false)
		if _, err := d.edit().AddPeer("early", early); !errors.Is(err, admit.ErrWaiting) {
			t.Fatal(err)
		}
		d.pass(time.Second)
		late.Entry.Edition = d.meeting.State.NextEdition(d.now.UnixMicro())
		d.revoke(t, late.Entry.Edition)
		if _, err := d.edit().AddPeer("late", late); !errors.Is(err, admit.ErrWaiting) {
			t.Fatal(err)
		}
		if waiting := d.meeting.State.Waiting(d.now.UnixMicro()); !slices.Equal(waiting, []string{"late"}) {
			t.Errorf("the waiting room lists %v", waiting)
		}
		if err := d.edit().host(room.HostAction{Command: admission}); (err != nil) != (admission.Target != "") {
			t.Errorf("%s: %v", admission.Tool, err)
		}
		if _, err := d.edit().AddPeer("early", early); !errors.Is(err, room.ErrTokenRevoked) {
			t.Errorf("after %s, the guest with the revoked link gets %v", admission.Tool, err)
		}
	}
}

func TestSampleOfRevokedLinks(t *testing.T) {
	text, err := os.ReadFile("../../../testdata/formats/revoked-links-1/meeting.json")
	if err != nil {
		t.Fatal(err)
	}
	var m Meeting
	if err := json.Unmarshal(text, &m); err != nil {
		t.Fatal(err)
	}
	const edition, now = 1000000060000000, 1000000100000000
	if s := m.State; s.Edition() != edition || !s.Knows("stayed", now) || s.Knows("earlier", now) || !s.Revokes(0) || s.Revokes(edition) {
		t.Errorf("it reads as %+v", s)
	}
}

func TestRevocationSparesAGuestWhoWasConnectedAtARestart(t *testing.T) {
	d := newDesk(room.Config{})
	if _, err := d.edit().AddPeer("guest", invited("guest", false)); err != nil {
		t.Fatal(err)
	}
	d.peers["guest"].restoredAt = d.now

	d.revoke(t, d.meeting.State.NextEdition(d.now.UnixMicro()))
	if !d.peers["guest"].Visible() {
		t.Error("the guest is removed")
	}
}

func TestRevocationSparesAnUnusedGuestWithAStreamKey(t *testing.T) {
	d := newDesk(room.Config{})
	if _, err := d.edit().AddPeer("encoder", invited("encoder", false)); err != nil {
		t.Fatal(err)
	}
	d.peers["encoder"].Keyed = true

	d.revoke(t, d.meeting.State.NextEdition(d.now.UnixMicro()))
	if !d.peers["encoder"].Visible() {
		t.Error("the peer is removed, and its key with it")
	}
}
