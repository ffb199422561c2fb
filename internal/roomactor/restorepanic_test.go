package roomactor

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"testing"

	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/state/statestore"
)

func TestPanicInARestoreFailsOnlyThatRoom(t *testing.T) {
	ctx, base := t.Context(), t.TempDir()
	open := func() *node {
		store, err := statestore.Open(statestore.Options{Base: base, Logger: slog.New(slog.DiscardHandler)})
		must(t, err)
		n := start(t)
		n.store, n.media, n.quietEvents = store, newFakeMedia(), func(room.Event) {}
		return n
	}

	first := open()
	for _, id := range []room.ID{"bad", "good"} {
		_, err := first.Create(ctx, room.Config{RoomID: id, Persistent: true})
		must(t, err)
		_, err = first.AddPeer(ctx, id, room.PeerConfig{Type: room.PeerWebRTC})
		must(t, err)
	}
	must(t, first.StopAll(ctx, false))
	must(t, first.store.Close(ctx))

	n := open()
	t.Cleanup(func() { must(t, n.store.Close(context.Background())) })
	n.quietEvents = func(e room.Event) {
		if _, added := e.(room.PeerAdded); added && e.Room() == "bad" {
			panic("bug")
		}
	}

	ids, err := n.Restore(ctx)
	if err != nil || !slices.Equal(ids, []room.ID{"good"}) {
		t.Fatalf("restored %v: %v", ids, err)
	}

	must(t, n.store.Sync(ctx))
	if !afterCrash(t, n).Has("bad") {
		t.Error("the failed room is no longer stored")
	}

	must(t, n.Delete(ctx, "bad"))
	if _, err := n.Get(ctx, "bad"); !errors.Is(err, room.ErrNotFound) {
		t.Errorf("after its deletion: %v", err)
	}
	if afterCrash(t, n).Has("bad") {
		t.Error("the deleted room has returned")
	}
}
