package sfu

import (
	"maps"
	"sync"
	"time"

	"golang.org/x/time/rate"
)

// refillTime is how long the token bucket takes to refill.
const refillTime = metadataBurst / metadataRate * time.Second

// messageRates limits the messages of each peer. It belongs to the engine because a Peer lasts for
// one connection only, and this node's part of a spanning room may end with that connection.
type messageRates struct {
	mu      sync.Mutex
	senders map[sender]*rate.Limiter
	sweptAt time.Time
}

type sender struct{ room, peer string }

// take reports whether a sender may send n more bytes.
func (m *messageRates) take(from sender, n int, now time.Time) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.senders == nil {
		m.senders = map[sender]*rate.Limiter{}
	}
	if now.Sub(m.sweptAt) > refillTime {
		maps.DeleteFunc(m.senders, func(_ sender, l *rate.Limiter) bool { return l.TokensAt(now) >= metadataBurst })
		m.sweptAt = now
	}
	if m.senders[from] == nil {
		m.senders[from] = newByteLimiter()
	}
	return m.senders[from].AllowN(now, n)
}
