package mediaclient

import (
	"sync"
	"time"
)

// successor continues a source on another connection. Frames and Disable of the first one apply to it.
func (s *Source) successor() *Source {
	s.frames.suspend()
	return &Source{
		ID: s.ID, Metadata: s.Metadata, Device: s.Device, Kind: s.Kind, Codec: s.Codec, RIDs: s.RIDs,
		Interval: s.Interval, Packets: s.Packets, Size: s.Size, Sizes: s.Sizes, PacketCounts: s.PacketCounts, PacketGap: s.PacketGap,
		Level: s.Level, Video: s.Video, first: s,
	}
}

// frameCount goes by the clock while a source has no connection, because a camera does not stop then.
type frameCount struct {
	mu        sync.Mutex
	made      int
	suspended time.Time // zero: it is not
}

func (c *frameCount) add() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.made++
}

func (c *frameCount) suspend() {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.suspended.IsZero() {
		c.suspended = time.Now()
	}
}

func (c *frameCount) resume(interval time.Duration) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.made, c.suspended = c.total(interval), time.Time{}
}

func (c *frameCount) read(interval time.Duration) int {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.total(interval)
}

// total is called with c.mu held.
func (c *frameCount) total(interval time.Duration) int {
	if c.suspended.IsZero() {
		return c.made
	}
	return c.made + int(time.Since(c.suspended)/interval)
}
