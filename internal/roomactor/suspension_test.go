package roomactor

import (
	"errors"
	"fmt"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/room"
)

func TestSuspendedRoomIsNotMissing(t *testing.T) {
	ctx, n := t.Context(), boot(t, t.TempDir())
	n.create(t, room.Config{RoomID: "plain"})
	n.create(t, room.Config{RoomID: "kept", Persistent: true})
	p, err := n.AddPeer(ctx, "kept", room.PeerConfig{})
	must(t, errors.Join(err, n.StopAll(ctx, false)))
	for id, want := range map[room.ID]error{"kept": room.ErrSuspended, "plain": room.ErrNotFound} {
		_, get := n.Get(ctx, id)
		_, life := n.Life(ctx, id)
		_, add := n.AddPeer(ctx, id, room.PeerConfig{})
		_, join := n.Join(ctx, id, p.ID, &fakeSocket{})
		for i, err := range []error{get, life, add, join, n.Delete(ctx, id), n.DeletePeer(ctx, id, p.ID), n.DeleteComponent(ctx, id, "c")} {
			if !errors.Is(err, want) {
				t.Errorf("request %d about %s: %v, want %v", i, id, err, want)
			}
		}
	}
	n.Drain(false)
	must(t, n.Delete(ctx, "kept"))
	if _, err := n.Get(ctx, "kept"); !errors.Is(err, room.ErrNotFound) {
		t.Errorf("after the deletion: %v", err)
	}
}

func TestDeletionsDuringAStopLast(t *testing.T) {
	ctx, n := t.Context(), boot(t, t.TempDir())
	for round := range 10 {
		results, peers := make([]error, 8), make([]room.Peer, 8)
		id := func(i int) room.ID { return room.ID(fmt.Sprint(round, "-", i)) }
		for i := range peers {
			n.create(t, room.Config{RoomID: id(i), Persistent: true})
			peers[i], _ = n.AddPeer(ctx, id(i), room.PeerConfig{})
		}
		var all sync.WaitGroup
		for i := range results {
			if i == len(results)/2 {
				all.Go(func() { _ = n.StopAll(ctx, true) })
			}
			all.Go(func() {
				if i%2 == 0 {
					results[i] = n.Delete(ctx, id(i))
				} else {
					results[i] = n.DeletePeer(ctx, id(i), peers[i].ID)
				}
			})
		}
		all.Wait()
		n.Drain(false)
		for i, result := range results {
			r, err := n.Get(ctx, id(i))
			if exists := err == nil && (i%2 == 0 || len(r.Peers) > 0); exists && !errors.Is(result, room.ErrUnreachable) {
				t.Errorf("%s is back after the result %v", id(i), result)
			}
		}
	}
}

func TestHeldRoomsYieldWithoutEvents(t *testing.T) {
	ctx, n := t.Context(), boot(t, t.TempDir())
	var peers []string
	for _, id := range []room.ID{"deleted", "kept", "kept"} {
		_, _ = n.Create(ctx, room.Config{RoomID: id, Persistent: true})
		p, err := n.AddPeer(ctx, id, room.PeerConfig{})
		must(t, err)
		peers = append(peers, p.ID)
	}
	back := start(t)
	back.store = n.store
	must(t, errors.Join(n.StopAll(ctx, true), n.store.Flush(ctx), back.Hold()))
	if _, err := back.Create(ctx, room.Config{RoomID: "kept"}); !errors.Is(err, room.ErrExists) || !back.Has("kept") {
		t.Errorf("the id of a held room is free: %v", err)
	}
	held := back.Holdings()
	if !slices.Equal(held["kept"].Members, peers[1:]) {
		t.Errorf("held: %+v", held)
	}
	for id, life := range map[room.ID]int64{"deleted": held["deleted"].Life, "kept": held["kept"].Life + 1} {
		if ended, err := back.Yield(ctx, id, life, false); err != nil || ended != (id == "deleted") {
			t.Errorf("%s yields: %t, %v", id, ended, err)
		}
	}
	must(t, back.YieldMemberAt(ctx, "kept", peers[1], time.Now()))
	_, err := back.Restore(ctx)
	must(t, err)
	if len(back.seen("deleted")) != 0 || len(back.seen("kept")) != 2 {
		t.Errorf("events: %v, %v", back.seen("deleted"), back.seen("kept"))
	}
	for _, n := range []*node{back, afterCrash(t, back)} {
		if h, _ := n.Holding("kept"); roomIDs(t, n) != "kept" || !slices.Equal(h.Members, peers[2:]) {
			t.Errorf("rooms %s, %+v", roomIDs(t, n), h)
		}
	}
}

func TestReplacedRoomHasItsClientsReconnect(t *testing.T) {
	ctx, n := t.Context(), boot(t, t.TempDir())
	n.create(t, room.Config{RoomID: "r", Persistent: true})
	p, err := n.AddPeer(ctx, "r", room.PeerConfig{})
	must(t, err)
	socket := &fakeSocket{}
	_, err = n.Join(ctx, "r", p.ID, socket)
	must(t, err)
	h, _ := n.Holding("r")
	_, err = n.Yield(ctx, "r", h.Life, true)
	must(t, err)
	(&people{node: n, t: t}).closed(socket, closeRestart, reasonRestart)
	events := n.seen("r")
	if want := []room.Event{room.PeerDisconnected{ID: "r", Peer: p.ID, Reason: room.NodeLost}, room.RoomCrashed{ID: "r", Reason: room.ErrReplaced}}; !slices.Equal(events[len(events)-2:], want) {
		t.Errorf("%#v", events)
	}
	if got := roomIDs(t, afterCrash(t, n)); got != "" {
		t.Errorf("the state file has %s", got)
	}
}
