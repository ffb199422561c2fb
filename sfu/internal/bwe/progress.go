package bwe

// NewestDelivered is the latest send time of a packet that has arrived; 0: none has.
func (e *Estimator) NewestDelivered() int64 {
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.newestSent
}

// Queued reports whether the newest packet has waited in a standing queue.
func (in *Inbound) Queued() bool { return in.queue.since != 0 }
