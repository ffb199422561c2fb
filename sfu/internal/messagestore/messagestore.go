// Package messagestore keeps the recent messages of a node's rooms.
package messagestore

import (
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
	relay atomic.Pointer[Relay] // nil: rooms do not span

	mu      sync.Mutex
	log     *messagelog.Log
	began   time.Time // when the log was created
	before  loss      // of the previous process; zero: unknown
	ticking bool
}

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
		s.log, s.began = messagelog.New(random.ID), time.Now()
	}
	fn(s.log)
}

func (s *Store) tick() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.ticking = s.log.Tick(time.Now())
	if s.ticking {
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

// Covers reports whether the log has all messages since a time, apart from those that are Lost.
func (s *Store) Covers(since time.Time) (covers bool) {
	s.Read(func(*messagelog.Log) {
		covers = (!since.Before(s.began) || s.before.covers(since)) && time.Since(since) <= messagelog.Retention
	})
	return covers
}
