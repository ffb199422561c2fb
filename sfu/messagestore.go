package sfu

import (
	"maps"
	"sync"
	"sync/atomic"
	"time"

	"github.com/fjord-media/fjord/internal/base/run"
	"github.com/fjord-media/fjord/sfu/internal/messagelog"
	"github.com/fjord-media/fjord/sfu/internal/random"
)

// messageStore gives the engine's message log a lock and a clock. The zero value is ready.
type messageStore struct {
	relay atomic.Pointer[Relay] // nil: rooms do not span

	mu        sync.Mutex
	log       *messagelog.Log
	returning map[sender]returningPeer
	ticking   bool
}

// returningPeer counts as connected, and is about to join again.
type returningPeer struct{ connectedAt, notedAt time.Time }

// with runs a function under the lock, and starts the clock.
func (s *messageStore) with(fn func(*messagelog.Log)) {
	s.read(func(l *messagelog.Log) {
		if fn(l); !s.ticking {
			s.ticking = true
			run.Timer(messagelog.RetryPeriod, run.LogPanic, s.tick)
		}
	})
}

// read is with for a function that adds nothing that expires.
func (s *messageStore) read(fn func(*messagelog.Log)) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.log == nil {
		s.log, s.returning = messagelog.New(random.ID), map[sender]returningPeer{}
	}
	fn(s.log)
}

func (s *messageStore) tick() {
	s.mu.Lock()
	defer s.mu.Unlock()
	maps.DeleteFunc(s.returning, func(_ sender, p returningPeer) bool { return time.Since(p.notedAt) > 2*absenceLimit })
	if s.ticking = s.log.Tick(time.Now()) || len(s.returning) > 0; s.ticking {
		run.Timer(messagelog.RetryPeriod, run.LogPanic, s.tick)
	}
	if relay := s.relay.Load(); relay != nil {
		relay.later(nil)
	}
}

// accept is messagelog.Log.Append, and has the message sent to other nodes.
func (s *messageStore) accept(room string, m Message, awaited func(messagelog.Entry) bool, done func(bool)) (_ Message, ok bool) {
	m.id, m.at = random.ID(), time.Now()
	var e messagelog.Entry
	s.with(func(l *messagelog.Log) { e, ok = l.Append(room, m.entry(), awaited, done) })
	if relay := s.relay.Load(); relay != nil && ok {
		relay.later(func() { relay.passOn(room, messageOf(e)) })
	}
	return messageOf(e), ok
}

// expectReturn entitles a peer's next session to the messages since connectedAt.
func (s *messageStore) expectReturn(room, peer string, connectedAt time.Time) {
	s.with(func(*messagelog.Log) {
		if p, noted := s.returning[sender{room, peer}]; noted && p.connectedAt.Before(connectedAt) {
			connectedAt = p.connectedAt
		}
		s.returning[sender{room, peer}] = returningPeer{connectedAt: connectedAt, notedAt: time.Now()}
	})
}

// takeReturn returns the earlier of a time and that of expectReturn.
func (s *messageStore) takeReturn(room, peer string, connectedAt time.Time) time.Time {
	s.mu.Lock()
	defer s.mu.Unlock()
	p, returns := s.returning[sender{room, peer}]
	delete(s.returning, sender{room, peer})
	if returns && p.connectedAt.Before(connectedAt) {
		return p.connectedAt
	}
	return connectedAt
}
