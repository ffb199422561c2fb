package durable

import "sync"

// Mutex is a lock whose holder may wait for the disk. Unlike with a sync.Mutex, the clock of testing/synctest
// advances while others wait for it, so a simulated disk can be slow. The zero value is unlocked.
type Mutex struct {
	mu       sync.Mutex
	released sync.Cond
	held     bool
}

// Lock implements sync.Locker.
func (m *Mutex) Lock() {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.released.L == nil {
		m.released.L = &m.mu
	}

	for m.held {
		m.released.Wait()
	}
	m.held = true
}

// Unlock implements sync.Locker.
func (m *Mutex) Unlock() {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.held = false
	m.released.Signal()
}
