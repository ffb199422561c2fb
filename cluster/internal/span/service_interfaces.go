package span

import (
	"context"
	"time"

	"github.com/fjord-media/fjord/internal/room"
)

// Startup says whether this node has the rooms.
type Startup interface {
	Ready() bool
	AwaitReady(ctx context.Context) error
	ReceivesBacklog(from string) bool
}

// Writer confirms creations and records deletions, for requests that package cluster routes.
type Writer interface {
	Confirm(ctx context.Context, id room.ID) error
	Discard(id room.ID)
	Deleted(id room.ID) bool
	DeleteUnknown(ctx context.Context, id room.ID, peer string) error
	DeleteTwin(id room.ID)
}

// Drainer moves this node's calls to other nodes.
type Drainer interface {
	BeginMoves()
	AwaitMoves(ctx context.Context, limit time.Duration)
}

// Startup returns the layer that decides readiness.
func (s *Service) Startup() Startup { return s.startup }

// Writer returns the layer that confirms and stores changes.
func (s *Service) Writer() Writer { return s.writer }

// Drainer returns the layer that moves calls to other nodes.
func (s *Service) Drainer() Drainer { return s.moves }

// Receive takes a message of another node. It does not block.
func (s *Service) Receive(name string, creation uint32, message []byte) {
	s.exchange.Receive(name, creation, message)
}

// Event takes an event of a local room. It reports false for one of no spanning room.
func (s *Service) Event(e room.Event) bool { return s.media.Event(e) }

// PeerAddress is where the peers of a room are to connect; false when it is not a spanning room.
func (s *Service) PeerAddress(id room.ID, region string) (string, bool) {
	return s.placer.PeerAddress(id, region)
}

// OutboxIDs returns the ids of the webhooks that the outbox of some node has.
func (s *Service) OutboxIDs() map[string]bool { return s.notifier.OutboxIDs() }
