package ingest

import (
	"sync"
	"time"
)

// Clock maps a device's time to the node's, so that its audio and video stay in sync. The packet with
// the least delay counts. Any goroutine may use it.
type Clock struct {
	mu     sync.Mutex
	known  bool
	offset int64
}

// Sampled maps the time of media that arrive now. All three are nanoseconds.
func (c *Clock) Sampled(made, now int64) int64 {
	c.mu.Lock()
	defer c.mu.Unlock()
	if offset := now - made; !c.known || offset < c.offset || offset > c.offset+int64(10*time.Second) {
		c.known, c.offset = true, offset
	}
	return made + c.offset
}
