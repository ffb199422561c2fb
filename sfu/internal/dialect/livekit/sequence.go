package livekit

import (
	"sync"
	"time"
)

// replayLimit covers a few attempts to resume.
const replayLimit = 12 * time.Second

// sequence checks the numbers of a client's reliable packets. Any goroutine may call its methods.
//
// The JavaScript SDK queues its packets during an attempt to resume, but sends new ones between two
// attempts. After its success, it sends all of them again in order, unless the server has had none yet.
type sequence struct {
	mu       sync.Mutex
	state    sequenceState
	detached bool // the SDK replays, and has lost its websocket
}

type sequenceState struct {
	Last      uint32    // that was forwarded
	Awaited   uint32    // the highest that was dropped because a replay is due
	ResumedAt time.Time // zero: never, or the SDK does not replay
}

// verdict is what to do with a packet.
type verdict int

const (
	inOrder   verdict = iota
	repeated          // drop it
	early             // drop it, and check after replayLimit that it has come again
	afterGap          // forward it: the SDK uses up a number for a packet that it refuses to send
	afterLoss         // forward it, and have the client reconnect
)

func (s *sequence) take(number uint32, now time.Time) verdict {
	s.mu.Lock()
	defer s.mu.Unlock()
	last, v := s.state.Last, afterGap
	switch {
	case number <= last:
		return repeated
	case number == last+1:
		v = inOrder
	case last == 0 && (s.detached || !s.state.ResumedAt.IsZero()):
		v = afterLoss
	case s.state.Awaited > last:
		s.state.Awaited = max(s.state.Awaited, number)
		return repeated
	case s.detached, now.Sub(s.state.ResumedAt) < replayLimit:
		s.state.Awaited = number
		return early
	}
	s.state.Last = number
	return v
}

func (s *sequence) resumed(now time.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.state.ResumedAt = now
	s.detached = false
}

func (s *sequence) setDetached(detached bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.detached = detached
}

// waited takes the time for which a packet has kept the later ones unread. That does not count
// towards replayLimit.
func (s *sequence) waited(from, to time.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if at := s.state.ResumedAt; from.Sub(at) < replayLimit {
		s.state.ResumedAt = at.Add(max(0, min(to.Sub(from), to.Sub(at))))
	}
}

func (s *sequence) save() sequenceState {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.state
}

func (s *sequence) restore(state sequenceState) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.state = state
}
