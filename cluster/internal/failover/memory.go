package failover

import (
	"time"

	"github.com/fjord-media/fjord/internal/room"
)

// key names a room of a node.
type key struct {
	node string
	id   room.ID
}

// memory keeps values for at least a time, unless there are more than twice most
// of them: then the oldest go first. The zero value cannot be used.
type memory[V any] struct {
	most          int
	least         time.Duration
	since         time.Time // of now
	now, previous map[key]V
}

func newMemory[V any](most int, least time.Duration) memory[V] {
	return memory[V]{most: most, least: least, now: map[key]V{}}
}

func (m *memory[V]) put(k key, v V, at time.Time) {
	if at.Sub(m.since) > m.least || len(m.now) >= m.most {
		m.previous, m.now, m.since = m.now, map[key]V{}, at
	}
	m.now[k] = v
}

func (m *memory[V]) get(k key) (V, bool) {
	if v, ok := m.now[k]; ok {
		return v, true
	}
	v, ok := m.previous[k]
	return v, ok
}

func (m *memory[V]) forget(k key) {
	delete(m.now, k)
	delete(m.previous, k)
}
