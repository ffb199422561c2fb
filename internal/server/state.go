package server

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"runtime/debug"
	"time"

	"github.com/fjord-media/fjord/internal/base/diskspace"
	"github.com/fjord-media/fjord/internal/base/machine"
	"github.com/fjord-media/fjord/internal/base/sandbox"
	"github.com/fjord-media/fjord/internal/config"
	"github.com/fjord-media/fjord/internal/roomactor"
	"github.com/fjord-media/fjord/internal/rooms/roomstore"
	"github.com/fjord-media/fjord/internal/state/statestore"
)

// openState opens the node's state file. A file that it cannot use stops it: starting empty would look like
// the loss of all rooms. If it can create none in the default folder, as in a read-only container, the node
// runs in memory, and refuses what it would have to store.
func (s *server) openState(ctx context.Context, nodeName string) error {
	if !s.cfg.Dist.Enabled {
		nodeName = ""
	}
	s.disk = diskspace.Disk{Machine: machine.From(ctx), Folder: s.cfg.ResourcesBasePath, MinFree: uint64(s.cfg.MinFreeDisk) << 20}
	var err error
	s.state, err = statestore.Open(statestore.Options{
		Base: s.cfg.ResourcesBasePath, Node: nodeName, Port: s.cfg.Port, Logger: s.main,
		Stop: ctx.Done(), Machine: s.disk.Machine, SealingKey: s.cfg.SealingKey(),
	})
	if err == nil {
		if err := noteFolder(s.cfg, s.state.Created()); err != nil {
			s.main.Warn("A start from another working directory may not find this state. Set FJ_RESOURCES_BASE_PATH to "+s.cfg.ResourcesBasePath, "error", err)
		}
		return s.migrateRooms(ctx)
	}
	if !errors.Is(err, statestore.ErrUnavailable) {
		return err
	}
	advice := cmp.Or(sandbox.Advice(s.cfg.ResourcesBasePath, err), "Set FJ_RESOURCES_BASE_PATH to a writable folder.")
	if s.cfg.IsChosen("FJ_RESOURCES_BASE_PATH") {
		return fmt.Errorf("%w. %s", err, advice)
	}

	s.stateless = err
	s.main.Error("Running in memory: invitations, stream keys and all else that must outlast a restart get 503. "+advice, "reason", err)
	return nil
}

func (s *server) migrateRooms(ctx context.Context) error {
	n, err := roomstore.Rooms{Store: s.state}.Migrate(ctx, s.state.ExpiryTime())
	if err != nil {
		return fmt.Errorf("convert the rooms of %s: %w", s.state.Path(), err)
	}
	if n > 0 {
		s.main.Info("Converted the rooms of the state file", "rooms", n, "file", s.state.Path())
	}
	return nil
}

const (
	// largeState is the size of a file whose reading leaves more garbage than an idle node has memory.
	largeState = 4 << 20
	// conversionLimit bounds the wait for what the start has rewritten, which is in memory until then.
	conversionLimit = 10 * time.Second
)

// releaseStartMemory is needed because an idle node collects seldom, and returns the memory slowly.
func (s *server) releaseStartMemory(ctx context.Context) {
	if file, err := os.Stat(s.state.Path()); err != nil || file.Size() <= largeState {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, conversionLimit)
	defer cancel()
	_ = s.state.Sync(ctx) // the store logs the cause
	debug.FreeOSMemory()
}

func (s *server) spans() bool {
	return s.cfg.Dist.Enabled && s.cfg.RoomRouting == config.RoutingSpanning && !s.cfg.FeatureRequestRouting
}

// keepRooms has the local rooms use the state file. Spanning rooms are stored by their replica instead.
func (s *server) keepRooms(o *roomactor.LocalOptions) {
	if s.spans() {
		return
	}
	o.Store = s.state
	o.WebhookChanged = s.delivery.Hooks.SetURL
	o.QuietEvents, o.SuspendedQuietly = s.delivery.PublishSuspension, s.delivery.SuspendedQuietly
}

// backup is httpapi.Options.OpenBackup.
func (s *server) backup() func() (io.ReadCloser, int64, error) {
	if s.state == nil {
		return nil
	}
	return s.state.Backup
}

// closeState does not fail the stop, because no change that is lost here was acknowledged.
func (s *server) closeState(ctx context.Context) error {
	err := s.state.Close(ctx)
	if err != nil {
		s.main.Error("stopping before all changes are in the state file", "file", s.state.Path(), "error", err)
	}
	return nil
}

// resealRooms does not fail the start, because the secrets stay as they are.
func (s *server) resealRooms() {
	unreadable, err := roomstore.Rooms{Store: s.state}.Reseal()
	if err != nil {
		s.main.Warn("Cannot encrypt the secrets of stored components", "error", err)
	}
	if len(unreadable) > 0 {
		s.main.Warn("A stored component lacks a secret. Its property 'problem' says what to do", "rooms", len(unreadable), "room_id", unreadable[0])
	}
}
