package span

import (
	"time"

	"github.com/fjord-media/fjord/cluster/internal/outbox"
	"github.com/fjord-media/fjord/cluster/internal/replica"
	"github.com/fjord-media/fjord/internal/room"
)

// notifier turns the replica's changes into webhooks, counts and log lines.
type notifier struct {
	*shared
	outbox *outbox.Outbox
	// stopDelivering leaves the webhooks that wait to other nodes.
	stopDelivering func()
	moved          map[string][]room.ID // by new owner, until the next tick
	owned          struct{ rooms, peers int }
	takeovers      Takeovers
	discarded      int       // tombstones, as last logged
	evictedUntil   time.Time // likewise
}

// Takeovers counts the rooms that this node has taken over from lost ones.
type Takeovers struct {
	Count int
	Took  time.Duration // from the last heartbeat of their owners, summed up
}

func (s *notifier) announceMoves() {
	for owner, ids := range s.moved {
		s.opts.Moved(owner, ids)
		delete(s.moved, owner)
	}
}

func (s *notifier) logDiscardedTombstones() {
	if _, n := s.replica.Tombstones.Count(); n > 2*s.discarded { // ever more rarely
		s.discarded = n
		s.opts.Logger.Warn("too many deletions are kept for absent nodes; restart such a node before it reconnects, "+
			"or it may restore deleted rooms and peers", "limit", replica.MaxRetained, "discarded", n)
	}
}

func (s *notifier) logEvictedTombstones() {
	if until := s.replica.Tombstones.EvictedUntil(); until != s.evictedUntil {
		s.evictedUntil = until
		s.opts.Logger.Warn("too many deletions of persistent rooms and their peers are stored, dropping the oldest; "+
			"do not start a node with a state file from before that time", "limit", replica.MaxStoredTombstones, "until", until)
	}
}
