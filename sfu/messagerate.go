package sfu

import (
	"maps"
	"sync"
	"time"
)

// refillTime is how long the token bucket takes to refill.
const refillTime = metadataBurst / metadataRate * time.Second

// messageRates limits the messages of each peer. It belongs to the engine because a Peer lasts for
// one connection only, and this node's part of a spanning room may end with that connection.
type messageRates struct {
	mu      sync.Mutex
	senders map[sender]allowance
	sweptAt time.Time
}

type sender struct{ room, peer string }

// take reports whether a sender may send n more bytes.
func (m *messageRates) take(from sender, n int, now time.Time) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.senders == nil {
		m.senders = map[sender]allowance{}
	}
	if now.Sub(m.sweptAt) > refillTime {
		maps.DeleteFunc(m.senders, func(_ sender, a allowance) bool { return now.Sub(a.at) > refillTime })
		m.sweptAt = now
	}
	a := m.senders[from]
	ok := a.take(n, now)
	m.senders[from] = a
	return ok
}
