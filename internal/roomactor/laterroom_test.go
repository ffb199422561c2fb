package roomactor

import (
	"context"
	"errors"
	"log/slog"
	"testing"
	"testing/synctest"

	"github.com/fjord-media/fjord/internal/base/machine"
	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/state/statestore"
)

// stalledDisk finishes no write until it has recovered.
type stalledDisk struct {
	machine.System
	recovered <-chan struct{}
}

func (d stalledDisk) AwaitDisk() error {
	<-d.recovered
	return nil
}

// A request that the disk has not confirmed takes its change back. By then, the id may be that of another room.
func TestUndoneRequestSparesALaterRoom(t *testing.T) {
	guest := room.PeerConfig{Type: room.PeerWebRTC, GuestID: "chosen"}
	onSimulatedTime(t, func(t *testing.T) {
		recovered := make(chan struct{})
		defer synctest.Wait()
		defer close(recovered)
		store, err := statestore.Open(statestore.Options{Base: t.TempDir(), Logger: slog.New(slog.DiscardHandler), Machine: stalledDisk{recovered: recovered}})
		must(t, err)
		t.Cleanup(func() { must(t, store.Close(context.Background())) })
		n := start(t)
		n.store, n.media = store, newFakeMedia()

		results := make(chan error, 2)
		go func() {
			_, err := n.Create(t.Context(), room.Config{RoomID: "talk", Persistent: true})
			results <- err
		}()
		synctest.Wait()
		go func() {
			_, err := n.AddPeer(t.Context(), "talk", guest)
			results <- err
		}()
		synctest.Wait()

		must(t, n.delete(t.Context(), "talk"))
		n.create(t, room.Config{RoomID: "talk"})
		invited := guest
		invited.Invited = true // so it does not wait for the disk
		_, err = n.AddPeer(t.Context(), "talk", invited)
		must(t, err)

		for range cap(results) {
			if err := <-results; !errors.Is(err, room.ErrNotStored) {
				t.Errorf("a request gets %v", err)
			}
		}
		if later, err := n.Get(t.Context(), "talk"); err != nil || len(later.Peers) != 1 {
			t.Errorf("the later room has %d peers: %v", len(later.Peers), err)
		}
	})
}
