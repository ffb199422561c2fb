// Package messagestore keeps the recent messages of a node's rooms, and the peers that may still ask for them.
package messagestore

import (
	"maps"
	"sync"
	"sync/atomic"
	"time"

	"github.com/fjord-media/fjord/internal/base/run"
	"github.com/fjord-media/fjord/sfu/internal/messagelog"
	"github.com/fjord-media/fjord/sfu/internal/random"
)

// Relay takes the log's packets to other nodes.
type Relay interface {
	// Later wakes the relay's goroutine, which then runs a function unless that is nil.
	Later(fn func())
	// ShareMessages is called only by such a function.
	ShareMessages(room string)
}

// Store gives the engine's message log a lock and a clock.
type Store struct {
	// AbsenceLimit is how long a peer may take to join again.
	AbsenceLimit time.Duration

	relay atomic.Pointer[Relay] // nil: rooms do not span

	mu        sync.Mutex
	log       *messagelog.Log
	returning map[sender]returningPeer
	ticking   bool
}

type sender struct{ room, peer string }

// returningPeer counts as connected, and is about to join again.
type returningPeer struct{ connectedAt, notedAt time.Time }

// SetRelay is for a node whose rooms span.
func (s *Store) SetRelay(r Relay) { s.relay.Store(&r) }

// With runs a function under the lock, and starts the clock.
func (s *Store) With(fn func(*messagelog.Log)) {
	s.Read(func(l *messagelog.Log) {
		if fn(l); !s.ticking {
			s.ticking = true
			run.Timer(messagelog.RetryPeriod, run.EndNode, s.tick)
		}
	})
}

// Read is With for a function that adds nothing that expires.
func (s *Store) Read(fn func(*messagelog.Log)) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.log == nil {
		s.log, s.returning = messagelog.New(random.ID), map[sender]returningPeer{}
	}
	fn(s.log)
}

func (s *Store) tick() {
	s.mu.Lock()
	defer s.mu.Unlock()
	maps.DeleteFunc(s.returning, func(_ sender, p returningPeer) bool { return time.Since(p.notedAt) > 2*s.AbsenceLimit })
	if s.ticking = s.log.Tick(time.Now()) || len(s.returning) > 0; s.ticking {
		run.Timer(messagelog.RetryPeriod, run.EndNode, s.tick)
	}
	if relay := s.relay.Load(); relay != nil {
		(*relay).Later(nil)
	}
}

// Accept is messagelog.Log.Append, and has the message sent to other nodes.
func (s *Store) Accept(room string, m messagelog.Entry, awaited func(messagelog.Entry) bool, done func(bool)) (e messagelog.Entry, ok bool) {
	m.ID, m.At = random.ID(), time.Now()
	s.With(func(l *messagelog.Log) { e, ok = l.Append(room, m, awaited, done) })
	if relay := s.relay.Load(); relay != nil && ok {
		(*relay).Later(func() { (*relay).ShareMessages(room) })
	}
	return e, ok
}

// ExpectReturn entitles a peer's next session to the messages since connectedAt.
func (s *Store) ExpectReturn(room, peer string, connectedAt time.Time) {
	s.With(func(*messagelog.Log) {
		if p, noted := s.returning[sender{room, peer}]; noted && p.connectedAt.Before(connectedAt) {
			connectedAt = p.connectedAt
		}
		s.returning[sender{room, peer}] = returningPeer{connectedAt: connectedAt, notedAt: time.Now()}
	})
}

// TakeReturn returns the earlier of a time and that of ExpectReturn.
func (s *Store) TakeReturn(room, peer string, connectedAt time.Time) time.Time {
	s.mu.Lock()
	defer s.mu.Unlock()
	p, returns := s.returning[sender{room, peer}]
	delete(s.returning, sender{room, peer})
	if returns && p.connectedAt.Before(connectedAt) {
		return p.connectedAt
	}
	return connectedAt
}
