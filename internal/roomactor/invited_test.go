package roomactor

import (
	"errors"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/testkit/wait"
)

func (p *people) invite() string {
	p.t.Helper()
	peer, err := p.AddPeer(timeout(p.t), p.room, room.PeerConfig{Type: room.PeerWebRTC, Invited: true})
	if err != nil {
		p.t.Fatal(err)
	}
	return peer.ID
}

func (p *people) ids() (list []string) {
	p.t.Helper()
	r, err := p.Get(timeout(p.t), p.room)
	if err != nil {
		p.t.Fatal(err)
	}
	for _, peer := range r.Peers {
		list = append(list, peer.ID)
	}
	return list
}

// Invited peers that never connect replace each other; others stay.
func TestInvitedPeersAwayAreFew(t *testing.T) {
	p := startPeople(t, room.Config{})
	own, connected := p.add(), p.invite()
	p.join(connected)
	var invited []string
	for range 3 * room.MaxInvitedAway {
		invited = append(invited, p.invite())
	}
	want := append([]string{own, connected}, invited[len(invited)-room.MaxInvitedAway:]...)
	if got := p.ids(); !slices.Equal(got, want) {
		t.Errorf("%d peers %q, want %q", len(got), got, want)
	}
}

// In a room with a limit they hold no place against others.
func TestInvitedPeersAwayHoldNoPlace(t *testing.T) {
	p := startPeople(t, room.Config{MaxPeers: new(2)})
	connected := p.invite()
	_, session := p.join(connected)
	p.invite()
	own := p.add()
	if got := p.ids(); !slices.Equal(got, []string{connected, own}) {
		t.Errorf("peers %q", got)
	}
	if _, err := p.AddPeer(timeout(t), p.room, room.PeerConfig{Type: room.PeerWebRTC, Invited: true}); !errors.Is(err, room.ErrPeerLimit) {
		t.Errorf("a third: %v", err)
	}
	session.Gone(nil)
	wait.For(t, "a place is free", func() bool {
		_, err := p.AddPeer(timeout(t), p.room, room.PeerConfig{Type: room.PeerWebRTC, Invited: true})
		return err == nil
	})
}

// The timer of an invited peer is the room's if that is shorter.
func TestInvitedPeerTimer(t *testing.T) {
	for _, c := range []struct {
		room    *int
		invited bool
		want    *int
	}{
		{nil, false, nil}, {new(5), false, new(5)}, {new(500), false, new(500)},
		{nil, true, ptr(room.InvitedTimeout)}, {new(5), true, new(5)}, {new(500), true, ptr(room.InvitedTimeout)},
	} {
		got := room.AwayLimit(room.Config{PeerDisconnectedTimeout: c.room}, c.invited, false)
		if (got == nil) != (c.want == nil) || (got != nil && *got != *c.want) {
			t.Errorf("%+v: %v", c, got)
		}
	}
	onSimulatedTime(t, func(t *testing.T) {
		p := startPeople(t, room.Config{})
		kept, _ := p.add(), p.invite()
		time.Sleep(room.InvitedTimeout*time.Second - time.Millisecond)
		if synctest.Wait(); len(p.ids()) != 2 {
			t.Fatal("removed early")
		}
		time.Sleep(time.Millisecond)
		if synctest.Wait(); !slices.Equal(p.ids(), []string{kept}) || !strings.Contains(p.log(), "Removing peer because it was disconnected for 30 seconds") {
			t.Error(p.ids(), p.log())
		}
	})
}
