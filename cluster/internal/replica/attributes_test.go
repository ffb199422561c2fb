package replica

import (
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/rules/roomattr"
)

func (s *sim) wantAttributes(want map[string]string) {
	s.t.Helper()
	for _, n := range s.nodes {
		if r, err := n.Get("r"); err != nil || !maps.Equal(r.Attributes, want) {
			s.t.Fatalf("%s has %v, want %v: %v", n.self, r.Attributes, want, err)
		}
	}
}

func TestLastWriterOfEachAttributeWinsThroughPartitionsAndRestarts(t *testing.T) {
	for seed := range uint64(20) {
		s, random, want := newSimWithDisks(t, 3), rand.New(rand.NewPCG(seed, 0)), map[string]string{"first": "1"}
		wantError(t, s.nodes[0].Create(room.Config{RoomID: "r", Persistent: true, Attributes: roomattr.Encode(want)}), nil)
		for step := range 40 {
			s.run(1)
			i := random.IntN(3)
			switch n := s.nodes[i]; random.IntN(6) {
			case 0:
				n.side = random.IntN(2)
			case 1:
				n.simDisk().flush()
				s.boot(i, n.simDisk().backup())
			default:
				changes := map[string]string{fmt.Sprint(random.IntN(4)): []string{"", fmt.Sprint(step)}[random.IntN(2)]}
				wantError(t, n.Do("r", room.SetAttributes{Changes: changes}), nil)
				want = roomattr.Apply(want, changes)
			}
		}
		s.heal()
		s.run(10)
		s.wantAttributes(want)
		s.restartAll(time.Minute)
		s.wantAttributes(want)
		wantError(t, errors.Join(s.nodes[1].Delete("r", false), s.nodes[1].Create(room.Config{RoomID: "r"})), nil)
		s.run(10)
		s.wantAttributes(nil)
	}
}

func TestDeletedAttributesAreBounded(t *testing.T) {
	const maxDeletedAttributes = 256
	s := newSim(t, 2)
	wantError(t, s.nodes[0].Create(room.Config{RoomID: "r", Attributes: `{"a":"1"}`}), nil)
	for i := range maxDeletedAttributes + 10 {
		s.flush()
		wantError(t, s.nodes[0].Do("r", room.SetAttributes{Changes: map[string]string{fmt.Sprint(i): ""}}), nil)
	}
	s.run(2)
	s.wantAttributes(map[string]string{"a": "1"})
	if n := len(s.nodes[1].rooms["r"].Whole().Attributes); n != maxDeletedAttributes+1 {
		t.Error(n)
	}
}

func TestDepartureTimeoutOutlastsTheOwnerAndIgnoresAuxiliaryPeers(t *testing.T) {
	s := newSim(t, 3)
	wantError(t, s.nodes[0].Create(room.Config{
		RoomID: "r", MaxPeers: new(1), PeerlessPurgeTimeout: new(300), PeerDisconnectedTimeout: new(10),
		Attributes: roomattr.Encode(map[string]string{roomattr.DepartureTimeout: "20", roomattr.Auxiliary: "kind=bot"}),
	}), nil)
	join := func(node int, peer string, attributes room.Attributes) {
		_, err := s.nodes[0].AddPeer("r", peer, room.PeerConfig{Identity: room.Identity{Subject: peer, Attributes: attributes}})
		wantError(t, err, nil)
		s.run(1)
		s.nodes[node].connect("r", peer)
	}
	expect := func(seconds int, want error) {
		t.Helper()
		s.run(seconds)
		for _, n := range s.nodes {
			_, err := n.Get("r")
			wantError(t, err, want)
		}
	}
	join(1, "first", `{"kind":"bot"}`)
	expect(290, nil)
	join(1, "ana", "")
	join(2, "second", `{"kind":"bot"}`)
	s.run(1)
	s.start(0)
	expect(400, nil)
	s.nodes[1].Observe("ana", room.PeerDisconnected{ID: "r", Peer: "ana"}, "")
	expect(18, nil)
	expect(4, room.ErrNotFound)
	expect(5, room.ErrNotFound)
	if len(s.nodes[1].sockets)+len(s.nodes[2].sockets) > 0 {
		t.Error("an auxiliary peer is still connected")
	}
}
