package roomactor

import (
	"errors"
	"testing"

	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/rules/admit"
	"github.com/fjord-media/fjord/internal/testkit/wait"
)

func TestGuestWhoLostItsPeerPassesTheLock(t *testing.T) {
	p := startPeople(t, room.Config{MaxPeers: new(1)})
	guest := p.invite()
	_, session := p.join(guest)
	session.Gone(room.ConnectionLost)
	wait.For(t, "the guest is disconnected", func() bool {
		r, _ := p.Get(timeout(t), p.room)
		return len(r.Peers) == 1 && r.Peers[0].Status == room.Disconnected
	})

	err := p.Moderate(timeout(t), p.room, room.HostAction{Command: admit.Command{Tool: admit.Configure, Settings: map[string]int{admit.Locked: 1}}})
	host, added := p.AddPeer(timeout(t), p.room, room.PeerConfig{Entry: admit.Entry{Exempt: true}}) // in the guest's place
	if err = errors.Join(err, added, p.DeletePeer(timeout(t), p.room, host.ID)); err != nil || len(p.ids()) != 0 {
		t.Fatal(err, p.ids())
	}
	for id, want := range map[string]error{guest: nil, "other": room.ErrPeerNotFound} {
		_, err := p.AddPeer(timeout(t), p.room, room.PeerConfig{Invited: true, GuestID: id, Step: admit.Find, Entry: admit.Entry{Returning: true}})
		if !errors.Is(err, want) {
			t.Errorf("%s: %v, want %v", id, err, want)
		}
	}
}
