package datachannel

import (
	"fmt"
	"time"

	"github.com/fjord-media/fjord/internal/run"
)

// transmit sends what can be sent. It follows every change of the state.
func (c *Channels) transmit() {
	if c.closed || c.link == nil {
		return
	}
	a := c.state
	if c.fillFlight(); c.dropped > 0 {
		c.link.CountDropped(c.dropped)
		c.dropped = 0
	}
	if !a.Established || a.Ended {
		c.stopSender()
		return
	}
	if a.requestReset() {
		c.link.Send(a.packet(a.Resets.Request))
	}
	var err error
	if c.sender == nil && len(a.Out.Messages) > 0 {
		c.sender, err = newSender(&a.Out, c.output)
	}
	if c.sender != nil {
		err = c.sender.write()
	}
	if err != nil {
		c.fail(fmt.Errorf("send data: %w", err))
	} else if c.timer == nil && (c.sender != nil || a.Resets.Request != nil) {
		c.timer = run.Timer(tickPeriod, c.abort, c.tick)
	}
}

// fillFlight takes little from the backlog at a time, because Pion copies what it is given.
func (c *Channels) fillFlight() {
	a := c.state
	unsent := a.Out.first()
	if c.sender != nil {
		unsent = c.sender.highest + 1
	}
	for label, messages := range c.backlog.messages {
		ch, closed := a.byLabel(label)
		for range messages {
			// Lossy messages alone must not keep reliable ones out.
			fits := a.Out.Bytes < initialWindow || a.Out.Bytes < flightLimit && a.Out.Next-unsent < unsentLimit
			if !closed && (ch == nil || !fits) {
				break
			}
			if message := c.backlog.pop(label); closed {
				c.dropped++
			} else {
				a.send(ch, protocolBinary, message, true)
			}
		}
	}
}

// output takes a packet of Pion.
func (c *Channels) output(s *sender, p []byte) {
	defer c.recoverPanic()
	// A burst must not hold the lock while it is sent: the media goroutine needs it for each SACK.
	if p = c.translate(s, p); p != nil {
		c.link.Send(p)
	}
}

func (c *Channels) translate(s *sender, p []byte) []byte {
	c.mu.Lock()
	defer c.mu.Unlock()
	if s != c.sender {
		return nil
	}
	defer c.transmit()
	if chunks := s.translate(p, time.Now()); chunks != nil {
		return c.state.packet(chunks)
	}
	return nil
}

// tick repeats a reset request, and ends a sender that has been idle since the last tick.
func (c *Channels) tick() {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.config.Tasks.Context().Err() != nil {
		c.close()
	}
	a := c.state
	if a.Resets.Request != nil && !a.Ended {
		c.link.Send(a.packet(a.Resets.Request))
	}
	if len(a.Out.Messages) == 0 && a.Out.Next == c.lastTSN {
		c.stopSender()
	}
	c.timer, c.lastTSN = nil, a.Out.Next
	c.transmit()
}

func (c *Channels) stopSender() {
	if c.sender != nil {
		c.sender.close()
		c.sender = nil
	}
}
