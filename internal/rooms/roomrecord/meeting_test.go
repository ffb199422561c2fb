package roomrecord

import (
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/rules/admit"
)

func invited(id string, host bool) room.PeerConfig {
	return room.PeerConfig{Invited: true, GuestID: id, Step: admit.Connect, Entry: admit.Entry{Exempt: host}}
}

func (d *desk) connect(t *testing.T, id string, cfg room.PeerConfig) {
	t.Helper()
	if _, err := d.edit().AddPeer(id, cfg); err != nil {
		t.Fatal(id, err)
	}
	d.report(id, nil)
}

func (d *desk) pass(duration time.Duration) {
	d.now = d.now.Add(duration)
	d.edit().Tick()
	d.edit().Forget(never, never)
}

func (d *desk) mayReturn(id string) bool {
	return slices.ContainsFunc(d.Passes().Away("", d.now), func(a admit.Absentee) bool { return a.ID == id })
}

func TestHostsSessionOutlastsItsPeer(t *testing.T) {
	d := newDesk(room.Config{})
	if d.connect(t, "guest", invited("guest", false)); d.Persistent(d.now) {
		t.Error("a guest has made the room persistent")
	}
	for _, id := range []string{"host", "removed", "late"} {
		d.connect(t, id, invited(id, true))
	}
	_, _ = d.edit().AddPeer("unused", invited("unused", true))
	for _, id := range []string{"guest", "host", "removed", "late"} {
		d.report(id, room.PeerDisconnected{Reason: room.Left})
	}
	d.pass(room.InvitedTimeout * time.Second)
	d.pass(59 * time.Minute)
	if !d.Persistent(d.now) {
		t.Error("a restart would end the hosts' sessions")
	}
	returns := func(id string) error {
		cfg := invited(id, id != "guest")
		cfg.Step, cfg.Entry.Returning = admit.Find, true
		_, err := d.edit().AddPeer(id, cfg)
		return err
	}
	for id, want := range map[string]error{"host": nil, "removed": nil, "guest": nil, "unused": room.ErrPeerNotFound} {
		if err := returns(id); !errors.Is(err, want) {
			t.Errorf("%s returns: %v, want %v", id, err, want)
		}
	}
	if err := d.edit().RemovePeer("removed", ""); err != nil || d.mayReturn("removed") || returns("removed") == nil {
		t.Errorf("a removed host keeps its session: %v", err)
	}
	d.pass(2 * time.Minute)
	if d.mayReturn("late") || returns("late") == nil {
		t.Error("a session lasts for more than an hour without its peer")
	}
}

func TestEndRevokesNoLink(t *testing.T) {
	d := newDesk(room.Config{})
	known := room.PeerConfig{Identity: room.Identity{Subject: "ana"}, Issued: d.now.UnixMilli() - 1000, Step: admit.Connect}
	for id, cfg := range map[string]room.PeerConfig{"host": invited("host", true), "guest": invited("guest", false), "known": known, "added": {}, "encoder": {}} {
		d.connect(t, id, cfg)
	}
	_, _ = d.edit().AddPeer("next week", room.PeerConfig{})
	command := func(c admit.Command) {
		t.Helper()
		if err := d.edit().Do(room.HostAction{Command: c}); err != nil {
			t.Fatal(err)
		}
	}
	d.publishWithKey(t, "encoder")
	command(admit.Command{Tool: admit.Configure, Settings: map[string]int{admit.WaitingRoom: 1}})
	_, _ = d.edit().AddPeer("waiting", invited("waiting", false))

	command(admit.Command{Tool: admit.End})
	var left []string
	for _, p := range d.Snapshot().Peers {
		left = append(left, p.ID)
	}
	slices.Sort(left)
	hostStays := d.Passes().Away("host", d.now)[0].Ended
	if !slices.Equal(left, []string{"encoder", "next week"}) || !hostStays || !d.Entry("encoder").Connected() || len(d.Passes().Away("", d.now)) > 0 {
		t.Errorf("peers %q and visitors %+v are left", left, d.meeting.State.Visitors)
	}
	if _, err := d.edit().AddPeer("waiting", invited("waiting", false)); !errors.Is(err, admit.ErrWaiting) {
		t.Errorf("the waiting guest gets %v", err)
	}
	command(admit.Command{Tool: admit.Configure, Settings: map[string]int{admit.WaitingRoom: 0}})
	d.pass(7 * 24 * time.Hour)
	d.connect(t, "known again", known)
}
