package roomactor

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"runtime"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/rooms/roomrecord"
	"github.com/fjord-media/fjord/internal/state/statestore"
)

// addVisitors adds disconnected peers named "0", "1" and so on, as join tokens do.
func addVisitors(t *testing.T, n *node, id room.ID, count int) {
	t.Helper()
	_, err := n.callWithoutLimit(t.Context(), n.pid(t, id), rule(func(e *roomrecord.Edit) error {
		for i := range count {
			cfg := room.PeerConfig{Identity: room.Identity{Subject: fmt.Sprint("visitor", i)}, Issued: 1}
			if _, err := e.AddPeer(fmt.Sprint(i), cfg); err != nil {
				return err
			}
		}
		return nil
	}), room.ErrNotFound)
	must(t, err)
}

func TestSlowRestoreHasNoDeadline(t *testing.T) {
	for _, peers := range []int{0, 1} { // the first is restored by the actor's Init, and the second by a request
		onSimulatedTime(t, func(t *testing.T) {
			first := boot(t, t.TempDir())
			id := first.create(t, room.Config{Persistent: true})
			addVisitors(t, first, id, peers)
			must(t, first.StopAll(t.Context(), true))
			must(t, first.store.Sync(t.Context()))

			slow := start(t)
			slow.store, slow.quietEvents = first.store, func(e room.Event) {
				if _, created := e.(room.RoomCreated); created {
					time.Sleep(time.Hour)
				}
			}
			_, err := slow.Restore(t.Context())
			must(t, err)
			if r, err := slow.Get(t.Context(), id); err != nil || len(r.Peers) != peers {
				t.Errorf("the room has %d peers, want %d: %v", len(r.Peers), peers, err)
			}
		})
	}
}

func TestOnlyConnectedPeersHaveActors(t *testing.T) {
	onSimulatedTime(t, func(t *testing.T) {
		n := boot(t, t.TempDir())
		id := n.create(t, room.Config{Persistent: true})
		actors := func(when string, want int) {
			t.Helper()
			synctest.Wait()
			if got := n.sys.Children(peerSupervisorName); got != want {
				t.Fatalf("%s: %d actors, want %d", when, got, want)
			}
		}
		addVisitors(t, n, id, 3)
		actors("after the addition", 0)
		must(t, n.store.Sync(t.Context()))
		n = afterCrash(t, n)
		actors("after a restart", 0)
		for range 2 {
			session, err := n.Join(t.Context(), id, "1", &fakeSocket{})
			must(t, err)
			if _, err := n.Join(t.Context(), id, "1", &fakeSocket{}); !errors.Is(err, room.ErrPeerConnected) {
				t.Errorf("a second join: %v", err)
			}
			actors("during a connection", 1)
			session.Gone(nil)
			actors("after a connection", 0)
		}
		n.media.(*fakeMedia).room(id).full.Store(true)
		if _, err := n.Join(t.Context(), id, "2", &fakeSocket{}); err == nil {
			t.Error("the media have not refused the peer")
		}
		actors("after a failed join", 0)
		if r, err := n.Get(t.Context(), id); err != nil || len(r.Peers) != 3 {
			t.Errorf("%d peers are left: %v", len(r.Peers), err)
		}
	})
}

// The actor of the previous connection ends while the next join looks for it.
func TestJoinFollowsALeaveAtOnce(t *testing.T) {
	p := startPeople(t, room.Config{})
	peer := p.add()
	for range 500 {
		session, err := p.Join(timeout(t), p.room, peer, &fakeSocket{})
		must(t, err)
		session.Gone(nil)
	}
}

func TestStopReportsPeersWithoutActors(t *testing.T) {
	p := startPeople(t, room.Config{})
	a := p.add()
	must(t, p.StopAll(timeout(t), false))
	if events := strings.Join(p.events(a), " "); !strings.Contains(events, "PeerDeleted{a}") {
		t.Error(events)
	}
}

// A stop ends a room without peers at once, although its actor may be handling a request.
func TestChangeThatAStopOvertakesIsRefused(t *testing.T) {
	n := boot(t, t.TempDir())
	id := n.create(t, room.Config{Persistent: true})
	_, err := n.change(t.Context(), id, rule(func(e *roomrecord.Edit) error {
		return errors.Join(e.Do(room.SetAttributes{Changes: map[string]string{"name": "v"}}), n.StopAll(t.Context(), true))
	}))
	if !errors.Is(err, room.ErrSuspended) {
		t.Errorf("a change that is not stored has the result %v", err)
	}
}

func memory() (m runtime.MemStats) {
	runtime.GC()
	runtime.ReadMemStats(&m)
	return m
}

func TestCostsInALargeRoom(t *testing.T) {
	const joins = 50
	visitBytes := func(stored int) (perJoin uint64) {
		onSimulatedTime(t, func(t *testing.T) {
			store, err := statestore.Open(statestore.Options{Base: t.TempDir(), Logger: slog.New(slog.DiscardHandler)})
			must(t, err)
			defer func() { must(t, store.Close(context.Background())) }()
			n := start(t)
			n.store, n.media, n.logger, n.Local.events = store, newFakeMedia(), slog.New(slog.DiscardHandler), func(room.Event) {}
			id, empty := n.create(t, room.Config{Persistent: true}), memory()
			addVisitors(t, n, id, stored)
			must(t, store.Sync(t.Context()))
			synctest.Wait()
			runtime.GC() // the next one frees what pools have kept
			before := memory()
			if each := (int(before.HeapAlloc) - int(empty.HeapAlloc)) / stored; each > 2500 {
				t.Errorf("each of %d members takes %d bytes of heap", stored, each)
			}
			for i := range joins {
				peer := fmt.Sprint(i * stored / joins)
				session, err := n.Join(t.Context(), id, peer, &fakeSocket{})
				must(t, err)
				r, err := n.Get(room.WithAttendingPeers(t.Context(), "1", peer, "unknown"), id)
				if err != nil || len(r.Peers) != 2 {
					t.Fatalf("the room shows %d peers: %v", len(r.Peers), err)
				}
				session.Gone(nil)
				synctest.Wait()
				if count := n.PeerCount(); count != stored {
					t.Fatalf("it counts %d peers of %d", count, stored)
				}
			}
			perJoin = (memory().TotalAlloc - before.TotalAlloc) / joins
		})
		return perJoin
	}
	if small, large := visitBytes(1000), visitBytes(10_000); 2*large > 3*small {
		t.Errorf("a visit allocates %d bytes among 1,000 members, and %d among 10,000", small, large)
	}
}

func TestFrozenPeerListsNeverChange(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	var list peerList
	var model []*shownPeer
	var frozen []peerList
	var models [][]*shownPeer
	for step := range 12_000 {
		p := &shownPeer{ID: fmt.Sprint(random.IntN(3 * maxChunk))}
		at, found := slices.BinarySearchFunc(model, p, byID)
		if found != (list.find(p, byID) != nil) {
			t.Fatalf("step %d: the list is wrong about %s", step, p.ID)
		}
		if found {
			model = slices.Delete(model, at, at+1)
		}
		if step < 3000 || step > 11_500 {
			model = slices.Insert(model, at, p)
			if appended := list.put(p, byID); appended != (!found && at == len(model)-1) {
				t.Fatalf("step %d: appended is %t", step, appended)
			}
		} else {
			list.remove(p, byID)
		}
		if random.IntN(50) == 0 {
			frozen, models = append(frozen, list.freeze()), append(models, slices.Clone(model))
		}
	}
	for i, l := range frozen {
		skipped := len(models[i]) / 2
		if l.size != len(models[i]) || !slices.Equal(slices.Collect(l.from(0)), models[i]) || !slices.Equal(slices.Collect(l.from(skipped)), models[i][skipped:]) {
			t.Fatalf("copy %d has changed", i)
		}
	}
}

func TestSimultaneousAttributeChangesAreAllKept(t *testing.T) {
	const changes = 20
	n := boot(t, t.TempDir())
	id := n.create(t, room.Config{Persistent: true})
	addVisitors(t, n, id, 1)
	var requests sync.WaitGroup
	for i := range changes {
		name := fmt.Sprint("name", i)
		for _, action := range []room.Action{room.SetAttributes{Changes: map[string]string{name: "v"}}, room.SetIdentity{Peer: "0", Attributes: map[string]any{name: "v"}}} {
			requests.Go(func() {
				if err := n.Moderate(t.Context(), id, action); err != nil {
					t.Error(err)
				}
			})
		}
	}
	requests.Wait()
	r := afterCrash(t, n).Snapshot(id)
	if len(r.Attributes) != changes || len(r.Peers[0].Identity.Attributes.Map()) != changes {
		t.Errorf("the room has %v, and its peer %v", r.Attributes, r.Peers[0].Identity.Attributes)
	}
}
