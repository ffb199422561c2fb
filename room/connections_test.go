package room

import (
	"context"
	"slices"
	"testing"
)

// sameClient is a socket that replaces the previous one of its client.
type sameClient struct{ *fakeSocket }

func (sameClient) Client() Client { return Client{ID: "client"} }

func TestEachConnectionIsReportedOnce(t *testing.T) {
	p := startPeople(t, Config{})
	reports := make(chan PeerReport, 10)
	p.reports = func(r PeerReport) { reports <- r }
	ctx := context.Background()
	peer, err := p.AddPeer(ctx, p.room, PeerConfig{Type: PeerWebRTC, Identity: Identity{Subject: "ana"}})
	join := func() PeerSession {
		t.Helper()
		var s PeerSession
		if s, err = p.Join(ctx, p.room, peer.ID, sameClient{&fakeSocket{}}); err != nil {
			t.Fatal(err)
		}
		return s
	}
	var ids []string
	expect := func(want Disconnect) {
		t.Helper()
		c := (<-reports).Connection
		if *c.Reason != want || c.Identity != "ana" || c.Peer != peer.ID || c.LeftAt.Before(c.JoinedAt) || slices.Contains(ids, c.ID) {
			t.Errorf("%+v ended as %s, want %s", c, *c.Reason, want)
		}
		ids = append(ids, c.ID)
	}
	old, current := join(), join()
	expect(Replaced)
	if live := p.Connections(); len(live) != 1 || live[0].Connection.LeftAt != nil {
		t.Errorf("live: %+v", live)
	}
	old.Gone(nil)
	current.Gone(ConnectionLost)
	expect(ConnectionLost)
	last := join()
	if err := p.Delete(ctx, p.room); err != nil {
		t.Fatal(err)
	}
	last.Gone(nil)
	if expect(RoomEnded); len(reports)+len(p.Connections()) > 0 {
		t.Errorf("%d more reports, live: %+v", len(reports), p.Connections())
	}
}
