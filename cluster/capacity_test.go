package cluster

import (
	"errors"
	"fmt"
	"slices"
	"testing"

	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/node/etf"
)

func limitedMesh(t *testing.T, limits Limits) []*fakeMember {
	t.Helper()
	ms := newFakeNet().mesh(t, "f1@h", "f2@h")
	ms[0].Cluster.local.Limits = limits
	return ms
}

// A full node is passed over, by itself and by others, and 503 is the answer
// when all are full.
func TestFullNodesAreLeftOut(t *testing.T) {
	ms := limitedMesh(t, Limits{Rooms: 2})
	ms[1].Cluster.local.Limits = Limits{Rooms: 3}
	for i := range 5 {
		if _, err := ms[i%2].router.Create(t.Context(), room.Config{}); err != nil {
			t.Fatalf("room %d: %v", i+1, err)
		}
	}
	if a, b := ms[0].local.count(), ms[1].local.count(); a != 2 || b != 3 {
		t.Errorf("%d and %d rooms", a, b)
	}
	for _, m := range ms {
		if _, err := m.router.Create(t.Context(), room.Config{}); !errors.Is(err, room.ErrDraining) {
			t.Errorf("beyond the limit: %v", err)
		}
	}
	ms[0].Cluster.local.Note(room.RoomDeleted{ID: anyRoom(ms[0].local)})
	if c, err := ms[1].router.Create(t.Context(), room.Config{}); err != nil || c.Address != "f1@h:4000" {
		t.Errorf("after a room has ended: %v at %q", err, c.Address)
	}
}

func anyRoom(l *fakeLocal) room.ID {
	l.mu.Lock()
	defer l.mu.Unlock()
	for id := range l.rooms {
		return id
	}
	return ""
}

func TestTracksLimit(t *testing.T) {
	ms := limitedMesh(t, Limits{ForwardedTracks: 10})
	ms[0].local.tracks, ms[1].local.tracks = 10, 500
	for range 3 {
		if c, err := ms[0].router.Create(t.Context(), room.Config{}); err != nil || c.Address != "f2@h:4000" {
			t.Fatalf("%v at %q", err, c.Address)
		}
	}
}

// What Elixir nodes see of a draining node: numbers that they never choose, and
// an exception when they call create_room/1 all the same.
func TestDrainingNodeAsElixirSeesIt(t *testing.T) {
	ms := newFakeNet().mesh(t, "f1@h", "f2@h")
	if _, err := ms[0].local.Create(t.Context(), room.Config{}); err != nil {
		t.Fatal(err)
	}
	ms[0].local.drain(true)
	for _, module := range []string{fishjamService, "Elixir.Fishjam.Local.RoomService", "Elixir.Jellyfish.RoomService"} {
		answer, err := ms[1].Call(t.Context(), "f1@h", module, "get_resource_usage")
		if want := term(t, `#{node => 'f1@h', forwarded_tracks_number => 134217727, rooms_number => 1}`); err != nil || !includes(answer, want) {
			t.Errorf("%s: %v, %v", module, answer, err)
		}
	}
	config := term(t, `#{'__struct__' => 'Elixir.Fishjam.Room.Config', room_id => <<"x">>}`)
	if answer, err := ms[1].Call(t.Context(), "f1@h", "Elixir.Fishjam.Local.RoomService", "create_room", config); err == nil {
		t.Errorf("create_room/1 answers %v", answer)
	}
	for i := range 4 {
		c, err := ms[i%2].router.Create(t.Context(), room.Config{RoomID: room.ID(fmt.Sprint("c", i))})
		if err != nil || c.Address != "f2@h:4000" {
			t.Errorf("through %s: %v at %q", ms[i%2].name, err, c.Address)
		}
	}
	ms[0].local.drain(false)
	if c, err := ms[1].router.Create(t.Context(), room.Config{}); err != nil || c.Address != "f1@h:4000" {
		t.Errorf("after the drain: %v at %q", err, c.Address)
	}
}

// includes says whether a map has all entries of another.
func includes(t, want etf.Term) bool {
	m, ok := t.(etf.Map)
	for _, w := range want.(etf.Map) {
		ok = ok && slices.ContainsFunc(m, func(e etf.MapEntry) bool { return etf.Equal(e.Key, w.Key) && etf.Equal(e.Value, w.Value) })
	}
	return ok
}
