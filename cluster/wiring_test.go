package cluster

import (
	"errors"
	"io/fs"
	"testing"

	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/state/statestore"
	"github.com/fjord-media/fjord/internal/testkit/wait"
)

func TestPersistentSpanningRoomNeedsANodeThatStores(t *testing.T) {
	t.Parallel()
	l := newLab(t)
	l.spans = true
	spanning := func(o *Options) {
		o.Routing = RouteTransparent
		o.Spanning = &Spanning{Relay: withoutMedia{}, Webhooks: withoutMedia{}, Hosted: func(room.Event) {}}
	}

	stateless := l.fjordWith(t, "f1@localhost", "f1@localhost", func(o *Options) {
		spanning(o)
		o.NoStore = statestore.Refusal(fs.ErrPermission)
	})
	wait.For(t, "the node has its rooms", func() bool { return !stateless.CatchingUp() })

	create := func() error {
		_, err := stateless.creator.CreateHere(t.Context(), room.Config{Persistent: true}, false)
		return err
	}
	if err := create(); !errors.Is(err, room.ErrNotStored) {
		t.Errorf("without any state file: %v", err)
	}

	l.folder = t.TempDir()
	l.fjordWith(t, "f2@localhost", "f1@localhost", spanning)
	wait.For(t, "the room is accepted, because the other node stores it", func() bool { return create() == nil })
}
