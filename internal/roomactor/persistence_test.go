package roomactor

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"math/rand/v2"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/fjord-media/fjord/internal/base/actor"
	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/rooms/roomrecord"
	"github.com/fjord-media/fjord/internal/rules/admit"
	"github.com/fjord-media/fjord/internal/state/statestore"
	"github.com/fjord-media/fjord/internal/testkit/wait"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// onSimulatedTime is synctest.Test for actors. Ergo keeps timers in a sync.Pool, and a timer must not
// cross the boundary of a bubble. Two collections empty every pool.
func onSimulatedTime(t *testing.T, test func(*testing.T)) {
	t.Helper()
	emptyPools := func() {
		runtime.GC()
		runtime.GC()
	}
	emptyPools()
	defer emptyPools()
	synctest.Test(t, test)
}

// boot starts a node that stores its rooms in a folder, and restores them.
func boot(t *testing.T, base string) *node {
	t.Helper()
	store, err := statestore.Open(statestore.Options{Base: base, Logger: slog.New(slog.DiscardHandler)})
	must(t, err)
	t.Cleanup(func() { must(t, store.Close(context.Background())) })
	n := start(t)
	n.store, n.media, n.quietEvents = store, newFakeMedia(), func(room.Event) {}
	_, err = n.Restore(t.Context())
	must(t, err)
	return n
}

// afterCrash boots a node from what is on another one's disk now.
func afterCrash(t *testing.T, n *node) *node {
	t.Helper()
	backup, _, err := n.store.Backup()
	must(t, err)
	defer backup.Close()
	file, err := io.ReadAll(backup)
	must(t, err)
	base := t.TempDir()
	must(t, os.Mkdir(filepath.Join(base, statestore.Folder), 0o700))
	must(t, os.WriteFile(filepath.Join(base, statestore.Folder, "copy.db"), file, 0o600))
	return boot(t, base)
}

// describe has all of a room that a request can change, read from its record and its members.
func describe(t *testing.T, n *node, id room.ID) (lines []string) {
	add := func(v ...any) {
		text, _ := json.Marshal(v)
		lines = append(lines, string(text))
	}
	_, err := n.ask(t.Context(), id, rule(func(e *roomrecord.Edit) error {
		add(e.Config(), e.Life.At, e.TokenTimes(""))
		for _, p := range e.Whole().Peers {
			// The disk has only the hash of a removed peer's identity.
			if add(p.ID, p.Visible(), admit.Conceal(string(id), p.Identity.Value.Subject)); p.Visible() {
				add(p.Simulcast, p.Options, p.Invited, p.Signed, p.Keyed, p.Tokens)
			}
		}
		return nil
	}))
	if err != nil {
		return []string{err.Error()}
	}
	for _, p := range n.Snapshot(id).Peers {
		rules := n.rulesOfPeer(t, id, p.ID)
		add(p.ID, p.Type, p.Metadata, p.Permissions, p.Identity, p.Subscriptions, rules.Permissions, rules.Identity, rules.Subscriptions, strings.Join(rules.Muted, " "))
	}
	return lines
}

func randomRequest(t *testing.T, n *node, random *rand.Rand) (name string, err error) {
	ctx := t.Context()
	r, err := n.Get(ctx, "r")
	if err != nil {
		_, err = n.Create(ctx, room.Config{RoomID: "r", Persistent: true, MaxPeers: new(random.IntN(5) + 2)})
		return "create", err
	}
	peer := func() string {
		if len(r.Peers) == 0 {
			return "none"
		}
		return r.Peers[random.IntN(len(r.Peers))].ID
	}
	subject := fmt.Sprint("user", random.IntN(6))
	attributes := map[string]any{"n": json.Number(fmt.Sprint(random.Int64()))}
	permissions := room.Permissions{PublishAudio: new(random.IntN(2) == 0)}
	var action room.Action
	switch random.IntN(22) / 2 {
	case 0:
		if random.IntN(2) == 0 {
			return "delete", n.Delete(ctx, "r")
		}
		action = room.Retain{Peer: peer()}
	case 1, 2:
		_, err = n.AddPeer(ctx, "r", room.PeerConfig{Metadata: attributes, EnableSimulcast: true, Subscriptions: &room.Subscriptions{Peers: []string{}, Tracks: []string{}}})
		return "add", err
	case 3:
		_, err = n.AddPeer(ctx, "r", room.PeerConfig{Identity: room.Identity{Subject: subject}, Permissions: permissions})
		return "add an identity", err
	case 4:
		cfg := room.PeerConfig{Identity: room.Identity{Subject: subject}, Issued: time.Now().UnixMilli() + 1000, Permissions: permissions}
		if random.IntN(2) == 0 {
			cfg = room.PeerConfig{Invited: true, GuestID: string(room.NewID())}
		}
		_, err = n.AddPeer(ctx, "r", cfg)
		return "admit", errors.Join(err, n.store.Flush(ctx))
	case 5:
		return "remove", n.DeletePeer(ctx, "r", peer())
	case 6:
		action = room.SetPermissions{Peer: peer(), Permissions: permissions}
	case 7:
		action = room.SetIdentity{Peer: peer(), Subject: subject, Attributes: attributes}
	case 8, 9:
		action = room.Subscribe{Peer: peer(), To: room.Subscriptions{Peers: []string{peer()}}, Remove: random.IntN(3) == 0}
	default:
		mute := room.MuteTrack{Peer: peer(), Track: fmt.Sprint("t", random.IntN(2)), Muted: random.IntN(3) > 0}
		_, _ = n.ask(ctx, "r", rule(func(e *roomrecord.Edit) error {
			if p := e.Entry(mute.Peer); p != nil {
				e.TakeReport(p.ID, p.Presence.After(room.TrackAdded{Track: room.Track{ID: mute.Track}}, ""))
			}
			return nil
		}))
		action = mute
	}
	return fmt.Sprintf("%T", action), n.Moderate(ctx, "r", action)
}

// After each acknowledged request, a node that starts from the disk has the same room.
func TestAcknowledgedChangesAreOnDisk(t *testing.T) {
	n := boot(t, t.TempDir())
	random := rand.New(rand.NewPCG(52, 0))
	succeeded := map[string]bool{}
	for step := range 150 {
		name, err := randomRequest(t, n, random)
		succeeded[name] = succeeded[name] || err == nil
		same := t.Run(fmt.Sprint(step), func(t *testing.T) {
			if diff := cmp.Diff(describe(t, n, "r"), describe(t, afterCrash(t, n), "r")); diff != "" {
				t.Errorf("after %s (%v):\n%s", name, err, diff)
			}
		})
		if !same {
			return
		}
	}
	for name, ok := range succeeded {
		if !ok {
			t.Errorf("%s has never succeeded", name)
		}
	}
}

func roomIDs(t *testing.T, n *node) string {
	t.Helper()
	rooms, err := n.List(t.Context())
	must(t, err)
	var ids []string
	for _, r := range rooms {
		ids = append(ids, string(r.ID))
	}
	slices.Sort(ids)
	return strings.Join(ids, " ")
}

func TestWhichRoomsAreStored(t *testing.T) {
	onSimulatedTime(t, func(t *testing.T) {
		ctx := t.Context()
		n := boot(t, t.TempDir())
		for _, id := range []room.ID{"explicit", "invited", "keyed", "plain"} {
			n.create(t, room.Config{RoomID: id, Persistent: id == "explicit"})
		}
		encoder, err := n.AddPeer(ctx, "keyed", room.PeerConfig{})
		must(t, errors.Join(err, n.Moderate(ctx, "keyed", room.Retain{Peer: encoder.ID})))
		for _, valid := range []time.Duration{time.Hour, 2 * time.Hour, time.Minute} {
			must(t, n.Moderate(ctx, "invited", room.Retain{Until: time.Now().Add(valid)}))
		}
		time.Sleep(90 * time.Minute)
		restarted := afterCrash(t, n)
		if got := roomIDs(t, restarted); got != "explicit invited keyed" {
			t.Errorf("restored: %s", got)
		}
		must(t, restarted.DeletePeer(ctx, "keyed", encoder.ID))
		time.Sleep(31 * time.Minute)
		rooms, err := restarted.disk().Local()
		must(t, err)
		var stored []room.ID
		for _, r := range rooms {
			stored = append(stored, r.ID)
		}
		if got := roomIDs(t, restarted); fmt.Sprint(stored) != "[explicit]" || got != "explicit invited keyed" {
			t.Errorf("when all has expired: stored %v, running %s", stored, got)
		}
	})
}

func TestRoomThatExpiresWhileSuspendedIsDeleted(t *testing.T) {
	for quietly, want := range map[bool]string{true: "[room.PeerDeleted room.RoomDeleted]", false: "[]"} {
		onSimulatedTime(t, func(t *testing.T) {
			n := boot(t, t.TempDir())
			n.create(t, room.Config{RoomID: "r"})
			_, err := n.AddPeer(t.Context(), "r", room.PeerConfig{})
			must(t, errors.Join(err, n.Moderate(t.Context(), "r", room.Retain{Until: time.Now().Add(time.Hour)}), n.StopAll(t.Context(), true)))
			time.Sleep(2 * time.Hour)
			var events []string
			n.suspendedQuietly = func(room.ID) bool { return quietly }
			n.Local.events = func(e room.Event) { events = append(events, fmt.Sprintf("%T", e)) }
			n.Drain(false)
			synctest.Wait()
			must(t, n.store.Flush(t.Context()))
			if fmt.Sprint(events) != want || roomIDs(t, n) != "" || n.store.HasRecords(statestore.Records) {
				t.Errorf("quietly %t: events %v, rooms %q, stored %t", quietly, events, roomIDs(t, n), n.store.HasRecords(statestore.Records))
			}
		})
	}
}

func TestTimersContinueAfterARestart(t *testing.T) {
	onSimulatedTime(t, func(t *testing.T) {
		n := boot(t, t.TempDir())
		for id, seconds := range map[room.ID]int{"long": 1000, "overdue": 700} {
			n.create(t, room.Config{RoomID: id, Persistent: true, PeerlessPurgeTimeout: new(seconds)})
		}
		n.create(t, room.Config{RoomID: "peers", Persistent: true, PeerDisconnectedTimeout: new(1000)})
		_, err := n.AddPeer(t.Context(), "peers", room.PeerConfig{})
		must(t, err)
		present, err := n.AddPeer(t.Context(), "peers", room.PeerConfig{})
		must(t, err)
		_, err = n.Join(t.Context(), "peers", present.ID, &fakeSocket{})
		must(t, err)
		time.Sleep(600 * time.Second)
		must(t, n.StopAll(t.Context(), true))
		time.Sleep(200 * time.Second)
		n = afterCrash(t, n)
		for _, step := range []struct {
			wait  time.Duration
			rooms string
			peers int
		}{
			{29 * time.Second, "long overdue peers", 2},
			{2 * time.Second, "long peers", 2},
			{168 * time.Second, "long peers", 2},
			{2 * time.Second, "peers", 1},
			{800 * time.Second, "peers", 0},
		} {
			time.Sleep(step.wait)
			r, _ := n.Get(t.Context(), "peers")
			if got := roomIDs(t, n); got != step.rooms || len(r.Peers) != step.peers {
				t.Errorf("%v: %s, %d peers", step, got, len(r.Peers))
			}
		}
	})
}

// A drain ends other rooms as by a deletion. A persistent one only disconnects its clients, and returns
// when the drain is undone.
func TestDrainKeepsPersistentRooms(t *testing.T) {
	ctx := t.Context()
	n := boot(t, t.TempDir())
	n.create(t, room.Config{RoomID: "plain"})
	n.create(t, room.Config{RoomID: "idle", Persistent: true})
	n.create(t, room.Config{RoomID: "call", Persistent: true})
	p, err := n.AddPeer(ctx, "call", room.PeerConfig{})
	must(t, err)
	socket := &fakeSocket{}
	_, err = n.Join(ctx, "call", p.ID, socket)
	must(t, errors.Join(err, n.StopAll(ctx, false)))
	(&people{node: n, t: t}).closed(socket, closeRestart, reasonRestart)
	events := n.seen("call")
	if last := events[len(events)-1]; last != (room.PeerDisconnected{ID: "call", Peer: p.ID, Reason: room.NodeLost}) || len(n.seen("idle")) != 1 || roomIDs(t, n) != "" {
		t.Errorf("%#v, %#v, %s", events, n.seen("idle"), roomIDs(t, n))
	}
	n.Drain(false)
	_, err = n.Join(ctx, "call", p.ID, &fakeSocket{})
	if got := roomIDs(t, n); got != "call idle" || err != nil {
		t.Errorf("after the undo: %s, %v", got, err)
	}
}

func TestCrashedRoomDoesNotReturn(t *testing.T) {
	n := boot(t, t.TempDir())
	n.create(t, room.Config{RoomID: "r", Persistent: true})
	n.crash(t, "r")
	if !actor.Crashed(n.crashed(t, "r")) {
		t.Error("it has not crashed")
	}
	must(t, n.store.Flush(t.Context()))
	if got := roomIDs(t, afterCrash(t, n)); got != "" {
		t.Error(got)
	}
}

func TestRecreatedRoom(t *testing.T) {
	ctx := t.Context()
	n := boot(t, t.TempDir())
	n.create(t, room.Config{RoomID: "explicit", Persistent: true})
	n.create(t, room.Config{RoomID: "r"})
	var ids []string
	for range 2 {
		p, err := n.AddPeer(ctx, "r", room.PeerConfig{})
		must(t, err)
		ids = append(ids, p.ID)
	}
	must(t, n.Moderate(ctx, "r", room.Retain{Peer: ids[0]}))
	life, _ := n.Life(ctx, "r")
	recreate := room.Recreate{Config: room.Config{MaxPeers: new(2), WebhookURL: new("http://new")}}
	before := n.Moderate(ctx, "r", recreate)
	n = afterCrash(t, n)
	url := make(chan string, 1)
	n.webhookChanged = func(_ room.ID, changed string) { url <- changed }
	must(t, n.Moderate(ctx, "r", recreate))
	for i, err := range []error{before, n.Moderate(ctx, "r", recreate), n.Moderate(ctx, "explicit", recreate)} {
		if !errors.Is(err, room.ErrExists) {
			t.Errorf("request %d: %v", i, err)
		}
	}
	added, err := n.AddPeer(ctx, "r", room.PeerConfig{Life: life})
	must(t, err)
	r, _ := afterCrash(t, n).Get(ctx, "r")
	if len(r.Peers) != 2 || r.Peers[0].ID != ids[0] || r.Peers[1].ID != added.ID || *r.Config.MaxPeers != 2 || <-url != "http://new" {
		t.Errorf("%+v", r)
	}
}

func TestStoredComponentThatCannotStart(t *testing.T) {
	n := boot(t, t.TempDir())
	n.create(t, room.Config{RoomID: "r", Persistent: true})
	_, err := n.ask(t.Context(), "r", rule(func(e *roomrecord.Edit) error {
		e.SetComponents([]roomrecord.Component{{ID: "c", Config: room.ComponentConfig{Type: room.ComponentRTSP}}}, "", false)
		return nil
	}))
	must(t, errors.Join(err, n.store.Flush(t.Context())))
	n = afterCrash(t, n)
	wait.For(t, "component_crashed", func() bool {
		return slices.Contains(n.seen("r"), room.Event(room.ComponentCrashed{ID: "r", Component: "c"}))
	})
	if !strings.Contains(n.log(), "cannot start again: "+room.ErrComponentsDisabled.Error()) || roomIDs(t, n) != "r" {
		t.Error(n.log())
	}
}
