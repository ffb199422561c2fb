package cluster

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/fjord-media/fjord/cluster/internal/fishjam"
	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/testkit/wait"
)

// hearEach waits until all nodes know each other's PubSub.
func hearEach(t *testing.T, all []*labNode) {
	t.Helper()
	wait.For(t, "PubSub of all nodes", func() bool {
		for _, x := range all {
			if x.pubsub.Nodes() != len(all) {
				return false
			}
		}
		return true
	})
}

// A listener on any node hears the events and the reports of all nodes, each
// once and in order.
func TestNotificationsOfAllNodes(t *testing.T) {
	t.Parallel()
	all := newLab(t).fjords(t, 3)
	hearEach(t, all)
	var ids []room.ID
	for i, x := range all {
		id := room.ID([]string{"a", "b", "c"}[i])
		if _, err := x.rooms.Create(t.Context(), room.Config{RoomID: id}); err != nil {
			t.Fatal(err)
		}
		p, err := x.rooms.AddPeer(t.Context(), id, room.PeerConfig{Type: room.PeerWebRTC})
		if err != nil {
			t.Fatal(err)
		}
		if err := x.rooms.DeletePeer(t.Context(), id, p.ID); err != nil {
			t.Fatal(err)
		}
		if err := x.rooms.Delete(t.Context(), id); err != nil {
			t.Fatal(err)
		}
		ids = append(ids, id)
	}
	for _, x := range all {
		for i, id := range ids {
			want := []string{"RoomCreated ", "PeerAdded ", "PeerDeleted ", "RoomDeleted "}
			for j := range want {
				want[j] += all[i].name
				if all[i] == x {
					want[j] += " own"
				}
			}
			wait.For(t, x.name+" hears of "+string(id), func() bool { return len(x.heard.events(id)) >= len(want) })
			if got := x.heard.events(id); !slices.Equal(got, want) {
				t.Errorf("%s hears %q, want %q", x.name, got, want)
			}
		}
		wait.For(t, "reports", func() bool { return len(x.heard.reports()) == len(all) })
	}
}

func TestOtherNodesHearThatAPeerWithoutIdentityWasRemoved(t *testing.T) {
	t.Parallel()
	all := newLab(t).fjords(t, 2)
	hearEach(t, all)
	from, to := all[0], all[1]
	wait.For(t, "the other node has said what it reads", func() bool { return from.pubsub.IsFjord(to.name) })

	heard := make(chan room.PeerDeleted, 1)
	to.bus.Subscribe(func(n Notification) {
		if e, ok := n.Event.(room.PeerDeleted); ok {
			heard <- e
		}
	})

	from.bus.Publish(room.PeerDeleted{ID: "r", Peer: "p", Requested: true})
	wait.For(t, "the other node hears of the peer", func() bool { return len(heard) > 0 })

	if e := <-heard; !e.Requested {
		t.Errorf("%+v does not say that the peer was removed", e)
	}
}

func TestNumberedEventsFollowTheBroadcasts(t *testing.T) {
	t.Parallel()
	all := newLab(t).fjords(t, 2)
	hearEach(t, all)
	from, to := all[0], all[1]
	receiver := to.resending.Receiver(from.name)
	// A catch-up that is still running would renew the subscription that each round ends.
	settled := func() bool {
		ctx, cancel := context.WithCancel(t.Context())
		cancel() // Wait then names the running goroutines
		return to.members.Get(from.name).Identified && !receiver.Behind() && !strings.Contains(fmt.Sprint(to.group.Wait(ctx)), "resend")
	}
	for _, id := range []room.ID{"a", "b", "c", "d", "e"} {
		const peers = 100
		wait.For(t, "the subscription", settled)
		from.resending.Unsubscribe(to.name)
		receiver.Restart()
		from.bus.Broadcast(room.RoomCreated{ID: id})
		for i := range peers {
			from.bus.Broadcast(room.PeerAdded{ID: id, Peer: strconv.Itoa(i)})
		}
		from.resending.Source.Serve(receiver.Request(to.name))
		from.bus.Broadcast(room.RoomDeleted{ID: id})
		if err := to.resending.CatchUp(t.Context(), from.name); err != nil {
			t.Fatal(err)
		}
		wait.For(t, "the events", func() bool { return len(to.heard.events(id)) >= peers+2 })
		if at := slices.Index(to.heard.events(id), "RoomDeleted "+from.name); at != peers+1 {
			t.Errorf("RoomDeleted is event %d of %d", at+1, peers+2)
		}
	}
}

// A node that stops announces its rooms before its links close, and nobody
// announces them again.
func TestRoomsOfALeavingNode(t *testing.T) {
	t.Parallel()
	all := newLab(t).fjords(t, 3)
	hearEach(t, all)
	leaver := all[2]
	if _, err := leaver.rooms.Create(t.Context(), room.Config{RoomID: "cut"}); err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(t.Context(), wait.Timeout)
	defer cancel()
	if err := leaver.rooms.StopAll(ctx, true); err != nil {
		t.Fatal(err)
	}
	leaver.stop()
	stopNode(t, leaver.erl)
	for _, x := range all[:2] {
		wait.For(t, "told", func() bool { return len(x.heard.events("cut")) >= 2 })
		wait.For(t, "gone", func() bool { return !slices.Contains(x.Nodes(), leaver.name) })
		if got := x.heard.events("cut"); !slices.Equal(got, []string{"RoomCreated f3@localhost", "RoomCrashed f3@localhost"}) {
			t.Errorf("%s hears %q", x.name, got)
		}
	}
}

// A node that dies announces nothing; each survivor tells its own listeners,
// once, and the one of the greatest name tells the webhooks.
func TestRoomsOfADeadNode(t *testing.T) {
	t.Parallel()
	all := newLab(t).fjords(t, 4)
	hearEach(t, all)
	dead := all[3]
	hook := "http://hook/"
	for _, id := range []room.ID{"hooked", "plain"} {
		cfg := room.Config{RoomID: id}
		if id == "hooked" {
			cfg.WebhookURL = &hook
		}
		if _, err := dead.creator.CreateHere(t.Context(), cfg, true); err != nil {
			t.Fatal(err)
		}
	}
	for _, x := range all[:3] {
		wait.For(t, "known", func() bool { return len(x.heard.events("hooked"))+len(x.heard.events("plain")) == 2 })
	}
	dead.cancel() // it dies: nothing of it notices anything
	stopNode(t, dead.erl)
	for _, x := range all[:3] {
		wait.For(t, "announced", func() bool { return len(x.heard.events("hooked"))+len(x.heard.events("plain")) == 4 })
	}
	wait.For(t, "webhook", func() bool { return len(all[2].hooks.events("hooked")) == 1 })
	time.Sleep(5 * time.Second) // the turn of the next one would have come
	for i, x := range all[:3] {
		for _, id := range []room.ID{"hooked", "plain"} {
			if got := x.heard.events(id); !slices.Equal(got, []string{"RoomCreated f4@localhost", "RoomCrashed f4@localhost"}) {
				t.Errorf("%s hears %q", x.name, got)
			}
		}
		want := 0
		if i == 2 {
			want = 1
		}
		x.hooks.mu.Lock()
		if len(x.hooks.all) != want || want == 1 && x.hooks.all[0].Origin != hook {
			t.Errorf("%s sends webhooks %+v", x.name, x.hooks.all)
		}
		x.hooks.mu.Unlock()
	}
}

// A node that comes late learns of rooms that are there by the list.
func TestLateNodeLearnsOfRooms(t *testing.T) {
	t.Parallel()
	l := newLab(t)
	first := l.fjords(t, 1)[0]
	hook := "http://hook/"
	if _, err := first.creator.CreateHere(t.Context(), room.Config{RoomID: "old", WebhookURL: &hook}, true); err != nil {
		t.Fatal(err)
	}
	late := l.fjord(t, "f2@localhost", "f1@localhost")
	wait.For(t, "learned", func() bool { owner, ok := late.others.Owner("old"); return ok && owner == first.name })
	first.cancel()
	stopNode(t, first.erl)
	wait.For(t, "announced", func() bool {
		return slices.Equal(late.heard.events("old"), []string{"RoomCrashed f1@localhost"})
	})
	wait.For(t, "webhook", func() bool { return len(late.hooks.events("old")) == 1 })
}

// Who made a room hears of it when the other nodes will, whatever happens to its
// owner next.
func TestAnnouncedBeforeAnswered(t *testing.T) {
	t.Parallel()
	all := newLab(t).fjords(t, 3)
	hearEach(t, all)
	x := all[0]
	x.bus.AnnounceWait = 30 * time.Second // on a busy machine, too
	for i := range 100 {
		if _, err := x.creator.CreateHere(t.Context(), room.Config{RoomID: room.NewID()}, true); err != nil {
			t.Fatal(err)
		}
		peers := x.pubsub.Queues()
		for _, p := range peers {
			if p.Sent <= uint64(i) {
				t.Errorf("after %d rooms %d notifications have left for %s", i+1, p.Sent, p.Node)
			}
		}
		if len(peers) != len(all)-1 {
			t.Fatalf("sent to %+v", peers)
		}
	}
}

// stillQueued numbers events, but sends them with a number that receivers ignore, as if they were still in a queue.
type stillQueued struct{ fishjam.Numbering }

func (q stillQueued) Add(encode func() []byte) (number int64, to []string) {
	_, to = q.Numbering.Add(encode)
	return -1, to
}

// The list of a node's rooms does not wait behind its notifications, so it can lack a room whose last events have not arrived.
func TestListDoesNotOvertakeTheEndOfARoom(t *testing.T) {
	t.Parallel()
	all := newLab(t).fjords(t, 2)
	hearEach(t, all)
	from, to := all[0], all[1]
	wait.For(t, "the subscription", func() bool {
		return to.members.Get(from.name).Identified && !to.resending.Receiver(from.name).Behind()
	})
	if _, err := from.rooms.Create(t.Context(), room.Config{RoomID: "r"}); err != nil {
		t.Fatal(err)
	}
	wait.For(t, "the creation", func() bool { return len(to.heard.events("r")) == 1 })
	from.bus.Relay(func(func(Notification)) { from.pubsub.Numbering = stillQueued{from.pubsub.Numbering} }) // under the lock of the bus
	if _, err := from.rooms.AddPeer(t.Context(), "r", room.PeerConfig{Type: room.PeerWebRTC}); err != nil {
		t.Fatal(err)
	}
	if err := from.rooms.StopAll(t.Context(), true); err != nil {
		t.Fatal(err)
	}

	to.watcher.FetchRooms(t.Context(), fishjam.Remote{Node: from.name, Fjord: true})
	want := []string{"RoomCreated " + from.name, "PeerAdded " + from.name, "PeerDeleted " + from.name, "RoomCrashed " + from.name}
	if got := to.heard.events("r"); !slices.Equal(got, want) {
		t.Errorf("%s hears %q, want %q", to.name, got, want)
	}
}
