// Package drain empties a node before it stops, and removes it from the cluster without losing the data
// that only this node has.
package drain

import (
	"context"
	"log/slog"
	"net"
	"sync"
	"time"

	"github.com/fjord-media/fjord/cluster"
	"github.com/fjord-media/fjord/internal/component"
	"github.com/fjord-media/fjord/internal/config"
	"github.com/fjord-media/fjord/internal/roomactor"
	"github.com/fjord-media/fjord/internal/server/recordings"
	"github.com/fjord-media/fjord/internal/services/participant"
	"github.com/fjord-media/fjord/internal/state/nodes"
	"github.com/fjord-media/fjord/internal/state/statestore"
	"github.com/fjord-media/fjord/internal/wire/overview"
)

// StopTime bounds the end of a server, but for its webhooks: `docker stop` and
// Ctrl-C wait for it.
const StopTime = 2 * time.Second

// ComponentTime is added to the time for rooms to end, in which a recording finishes its files.
const ComponentTime = component.Grace + time.Second

// StopShare bounds each step of that: a client that hangs must not cost the
// others their last notifications.
const StopShare = StopTime / 2

// Holder is a subsystem whose data would be lost with this node's disk.
type Holder interface {
	// Unshared lists what none of the staying nodes has.
	Unshared(ctx context.Context, staying []string) []overview.Unshared
}

// Options are the parts of a node that a Service uses.
type Options struct {
	Config       config.Config
	Spans        bool // rooms span nodes
	Logger       *slog.Logger
	Store        *statestore.Store // nil: the node runs in memory
	Nodes        nodes.Cluster
	Rooms        *roomactor.Local
	Participants *participant.Host
	// Recordings have the files that a removal copies, and Holders all other data but the rooms.
	Recordings *recordings.Service
	Holders    []Holder
	// EventsBehind reports whether other nodes still lack copies of this node's events.
	EventsBehind func() bool
	// Cluster returns nil until the cluster has started. No drain begins before then.
	Cluster func() *cluster.Cluster
	// TimeAfterDrain is how long the stop that follows a drain may take.
	TimeAfterDrain time.Duration
}

// Service drains and removes one node.
type Service struct {
	opts    *Options
	rooms   drainedRooms
	drainer *drainer
	remover *remover
	joint   *jointStop

	atSignal survey    // see NoteSignal
	storing  sync.Once // see storeRooms
	stored   bool
}

// New begins no drain.
func New(ctx context.Context, o Options) *Service {
	s := &Service{opts: &o, rooms: drainedRooms{o.Rooms, &o}, joint: &jointStop{opts: &o, found: make(chan struct{})}}
	s.drainer = newDrainer(ctx, s.rooms, o.Recordings.Uploads, o.Logger)
	s.drainer.timeAfter = o.TimeAfterDrain
	s.remover = &remover{opts: s.opts, rooms: s.rooms, drainer: s.drainer}
	return s
}

// Drain begins to drain this node. It moves no calls; cluster.Cluster.BeginMoves does.
func (s *Service) Drain(wait time.Duration) error {
	s.drainer.begin(wait, false)
	return nil
}

// DrainAndStay begins to drain this node, which stays up. It implements httpapi.ClusterView.
func (s *Service) DrainAndStay(wait time.Duration) error { return s.drainer.beginStaying(wait) }

// Undrain takes a drain back.
func (s *Service) Undrain() error {
	err := s.drainer.undo()
	if err == nil {
		s.remover.cancel()
	}
	return err
}

// DrainAfterSignal begins the drain that FJ_DRAIN_TIMEOUT asks for.
func (s *Service) DrainAfterSignal(ctx context.Context) {
	stop := &loneStop{drainedRooms: s.rooms, Uploads: s.opts.Recordings.Uploads}
	stop.applies = func() bool {
		return s.joint.isLast() && s.storeRooms(ctx, s.opts.Config.DrainTimeout) && s.opts.Store.Unwritable() == nil
	}
	if n := s.rooms.Usage().Rooms; stop.applies() && n > 0 {
		s.opts.Logger.Info("Not waiting for calls that reconnect after a restart. The rooms return with the next start", "rooms", n)
	}
	s.drainer.beginFor(awaited{stop, stop}, s.opts.Config.DrainTimeout, true)
}

// Remove implements POST /drain with the field remove.
func (s *Service) Remove(ctx context.Context, wait time.Duration, o overview.RemovalOptions) error {
	r := &removal{remover: s.remover, RemovalOptions: o, status: overview.Removal{State: overview.RemovalDraining}}
	inv, err := r.takeInventory(ctx, false)
	if err == nil {
		err = r.objection(inv)
	}
	if err == nil && o.Copy && (o.CopyTo != "" || inv.copyable() != nil) {
		_, err = inv.Targets(o.CopyTo, inv.bytesToCopy())
	}
	if err != nil {
		return err
	}
	previous := r.current.Swap(r) // first, because a node without rooms may end at once
	if err := s.drainer.beginRemoval(wait, r.run); err != nil {
		r.current.Store(previous)
		return err
	}
	s.opts.Cluster().BeginMoves()
	return nil
}

// Removal implements GET /drain.
func (s *Service) Removal(ctx context.Context) (overview.Removal, error) {
	status := s.remover.progress()
	if status.State != overview.RemovalNone && status.State != overview.RemovalRefused {
		return status, nil
	}
	inv, err := s.remover.takeInventory(ctx, status.State == overview.RemovalRefused)
	return withUnshared(status, inv.list), err
}

// HoldUntilEnd implements GET /drain/end.
func (s *Service) HoldUntilEnd(conn net.Conn) { s.remover.ends.holdUntilEnd(conn) }

// Running reports whether a peer is connected or a component exists, which a drain would wait for.
func (s *Service) Running(ctx context.Context) bool { return s.rooms.Running(ctx) }

// Done is closed when a drain is over, and the program is to end.
func (s *Service) Done() <-chan struct{} { return s.drainer.done }

// Drained reports whether a drain has begun that was not taken back.
func (s *Service) Drained() bool { return s.drainer.drained() }

// Unused is the time that a drain which is over has left of its limit.
func (s *Service) Unused() time.Duration { return s.drainer.unused() }

// Stop ends a drain that is under way.
func (s *Service) Stop(ctx context.Context) error { return s.drainer.stop(ctx) }

// AnnounceEnd is the server's last step. exits is set if the process exits next.
func (s *Service) AnnounceEnd(exits bool) { s.remover.announceEnd(exits) }
