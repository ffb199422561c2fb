package replica

import (
	"errors"
	"testing"

	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/rules/admit"
)

func signedAt(n *simNode, subject string) room.PeerConfig {
	return room.PeerConfig{Identity: room.Identity{Subject: subject, Attributes: `{"role":"host"}`}, Issued: n.Now().UnixMilli()}
}

func TestRevokedTokensOutlastARollingRestart(t *testing.T) {
	s := newSim(t, 3)
	createRooms(s.nodes[0], "r", 1)
	old := signedAt(s.nodes[0], "ana")
	for _, id := range []string{"first", "second"} {
		_, err := s.nodes[0].AddPeer("r0", id, signedAt(s.nodes[0], "ana"))
		if err = errors.Join(err, s.nodes[0].RemovePeer("r0", id, "")); err != nil {
			t.Fatal(err)
		}
		s.run(1)
	}
	for i := range s.nodes {
		s.run(150)
		s.start(i)
	}
	s.run(150)
	for _, n := range s.nodes {
		if _, err := n.AddPeer("r0", "third", old); !errors.Is(err, room.ErrTokenRevoked) || n.rooms["r0"].Size() != 1 {
			t.Errorf("%s: %v, with %d tombstones", n.self, err, n.rooms["r0"].Size())
		}
	}
	if p, err := s.nodes[1].AddPeer("r0", "third", signedAt(s.nodes[1], "ana")); err != nil || p.ID != "third" {
		t.Errorf("a new token: %+v %v", p, err)
	}
}

func TestOneIdentityIsOnePeerOnAllNodes(t *testing.T) {
	s := newSim(t, 2)
	a, b := s.nodes[0], s.nodes[1]
	createRooms(a, "r", 1)
	token := signedAt(a, "ana")
	_, err := a.AddPeer("r0", "first", token)
	err = errors.Join(err, a.Do("r0", room.SetIdentity{Peer: "first", Attributes: map[string]any{"role": "guest"}}))
	s.run(1)
	p, again := b.AddPeer("r0", "second", token)
	if errors.Join(err, again) != nil || p.ID != "first" || p.Identity.Attributes != `{"role":"guest"}` {
		t.Errorf("%+v %v %v", p, err, again)
	}
	if last, _ := b.events[len(b.events)-1].(room.PeerMetadataUpdated); last.Identity != p.Identity {
		t.Errorf("the other node reports %+v", b.events)
	}
}

func TestFormerIdentityRefusesItsTokens(t *testing.T) {
	s := newSim(t, 2)
	createRooms(s.nodes[0], "r", 1)
	token := signedAt(s.nodes[0], "ana")
	_, _ = s.nodes[0].AddPeer("r0", "first", token)
	_ = s.nodes[0].Do("r0", room.SetIdentity{Peer: "first", Subject: "anna"})
	s.run(150)
	_, err := s.nodes[1].AddPeer("r0", "second", token)
	if r, _ := s.nodes[1].Get("r0"); !errors.Is(err, room.ErrTokenRevoked) || len(r.Peers) != 1 {
		t.Errorf("%v %+v", err, r.Peers)
	}
}

func TestOverridingTokenChangesHidden(t *testing.T) {
	s := newSim(t, 2)
	createRooms(s.nodes[0], "r", 1)
	token := signedAt(s.nodes[0], "ana")
	token.Step, token.Entry.Overrides = admit.Connect, true
	for i, id := range []string{"visible", "hidden", "visible again"} {
		token.Identity.Hidden = id == "hidden"
		if p, err := s.nodes[i%2].AddPeer("r0", id, token); err != nil || p.ID != id || p.Identity != token.Identity {
			t.Fatalf("%s: %+v %v", id, p, err)
		}
		s.run(1)
	}
}
