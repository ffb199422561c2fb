package roomactor

import (
	"context"
	"slices"
	"testing"

	"github.com/fjord-media/fjord/internal/room"
)

// sameClient is a socket that replaces the previous one of its client.
type sameClient struct{ *fakeSocket }

func (sameClient) Client() room.Client { return room.Client{ID: "client"} }

func TestEachConnectionIsReportedOnce(t *testing.T) {
	p := startPeople(t, room.Config{})
	reports := make(chan room.PeerReport, 10)
	p.reports = func(r room.PeerReport) { reports <- r }
	ctx := context.Background()
	peer, err := p.AddPeer(ctx, p.room, room.PeerConfig{Type: room.PeerWebRTC, Identity: room.Identity{Subject: "ana"}})
	join := func() room.PeerSession {
		t.Helper()
		var s room.PeerSession
		if s, err = p.Join(ctx, p.room, peer.ID, sameClient{&fakeSocket{}}); err != nil {
			t.Fatal(err)
		}
		return s
	}
	var ids []string
	expect := func(want room.Disconnect) {
		t.Helper()
		c := (<-reports).Connection
		if *c.Reason != want || c.Identity != "ana" || c.Peer != peer.ID || c.LeftAt.Before(c.JoinedAt) || slices.Contains(ids, c.ID) {
			t.Errorf("%+v ended as %s, want %s", c, *c.Reason, want)
		}
		ids = append(ids, c.ID)
	}
	old, current := join(), join()
	expect(room.Replaced)
	if live := p.Connections(); len(live) != 1 || live[0].Connection.LeftAt != nil {
		t.Errorf("live: %+v", live)
	}
	old.Gone(nil)
	current.Gone(room.ConnectionLost)
	expect(room.ConnectionLost)
	last := join()
	if err := p.Delete(ctx, p.room); err != nil {
		t.Fatal(err)
	}
	last.Gone(nil)
	if expect(room.RoomEnded); len(reports)+len(p.Connections()) > 0 {
		t.Errorf("%d more reports, live: %+v", len(reports), p.Connections())
	}
}
