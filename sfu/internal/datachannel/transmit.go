package datachannel

import (
	"fmt"
	"slices"
	"time"

	"github.com/fjord-media/fjord/internal/base/run"
)

// transmit sends what can be sent. It follows every change of the state.
func (c *Channels) transmit() {
	if c.closed || c.link == nil {
		return
	}
	a := c.state
	if c.fillFlight(); a.Closing && !a.Ended && len(a.Out.Messages) == 0 && c.backlog.bytes == 0 {
		a.Ended = true
		c.link.Send(a.packet(chunk(chunkShutdownAck)))
	}
	if a.Ended && len(a.Out.Messages) > 0 {
		c.dropped += len(a.Out.Messages)
		a.Out = flight{Next: a.Out.Next}
		c.direct.stop()
	}
	if c.dropped > 0 {
		c.link.CountDropped(c.dropped)
		c.dropped = 0
	}
	if !a.Established || a.Ended {
		if c.stopSender(); a.initiates() {
			c.startTimer()
		}
		return
	}
	if a.requestReset() {
		c.link.Send(a.packet(a.Resets.Request))
	}
	var err error
	if c.sender == nil && len(a.Out.Messages) > 0 && !c.sendDirectly() {
		c.direct.stop()
		c.sender, err = newSender(&a.Out, c.direct.rtt, c.output)
	}
	if c.sender != nil {
		err = c.sender.write()
	}
	if err != nil {
		c.fail(fmt.Errorf("send data: %w", err))
	} else if c.sender != nil || a.Resets.Request != nil {
		c.startTimer()
	}
}

func (c *Channels) startTimer() {
	if c.timer == nil {
		c.timer = run.Timer(tickPeriod, c.abort, c.tick)
	}
}

// fillFlight takes only what Pion will send at once. A message that has its TSNs cannot be overtaken.
func (c *Channels) fillFlight() {
	a := c.state
	if len(c.backlog.flows) == 0 {
		return
	}
	now := time.Now()
	c.dropExpired(now)
	c.backlog.drop(func(f *flow, m waiting) bool { return c.refuses(f.label, m.payload, f.lossy) })
	for room := c.room(); room > 0; {
		f, m := c.backlog.next(func(f *flow) bool {
			ch, _ := a.byLabel(f.label)
			return ch != nil && (f.lossy && a.Out.LossyBytes < lossyLimit || !f.lossy && a.Out.Bytes < flightLimit)
		})
		if f == nil {
			return
		}
		if c.refuses(f.label, m.payload, f.lossy) {
			continue
		}
		var expires time.Time
		if f.lossy {
			expires = c.deadline(m, now).Add(lossyGrace)
		}
		ch, _ := a.byLabel(f.label)
		a.send(ch, protocolBinary, m.payload, expires)
		c.taken, room = c.taken+int64(cost(m.payload)), room-cost(m.payload)
	}
}

// room is how many bytes the flight takes now. A few may wait in Pion, but not while lossy messages
// are queued, which would age there.
func (c *Channels) room() int {
	out := &c.state.Out
	unsent, unacknowledged, window, prompt := out.first()+uint32(c.direct.sent), out.first(), initialWindow, initialWindow
	if s := c.sender; s != nil {
		unsent, unacknowledged, window, prompt = s.highest+1, s.arrived+1, s.window.size, s.window.prompt
	}
	if c.backlog.bytes+out.Bytes >= minWindow { // a transfer fills the larger window in any case
		prompt = window
	}
	room := window/8 - out.costFrom(unsent)
	if room > 0 && c.backlog.lossyBytes > 0 {
		return min(room, prompt-fragmentSize-out.costFrom(unacknowledged))
	}
	return room
}

// refuses reports whether the client cannot take a message, and counts that as a drop.
func (c *Channels) refuses(label string, payload []byte, lossy bool) bool {
	_, closed := c.state.byLabel(label)
	switch limit := c.state.Remote.MaxMessageSize; {
	case closed:
		c.drop(lossy, reasonClosed)
	case limit > 0 && len(payload) > limit:
		c.drop(lossy, reasonSize)
	default:
		return false
	}
	return true
}

// Why a reliable message is dropped. The session continues, as on LiveKit.
const (
	reasonClosed = "the client has closed its data channel"
	reasonSize   = "they exceed the client's max-message-size"
)

func (c *Channels) drop(lossy bool, reason string) {
	if c.dropped++; !lossy && !slices.Contains(c.logged, reason) {
		c.logged = append(c.logged, reason)
		c.config.Log.Warn("reliable data messages are dropped", "reason", reason)
	}
}

// output takes a packet of Pion.
func (c *Channels) output(s *sender, p []byte) {
	defer c.recoverPanic()
	c.config.Senders.Do(func() {
		buffer, _ := packetBuffers.Get().(*[packetSize]byte)
		defer packetBuffers.Put(buffer)
		// A burst must not hold the lock while it is sent: the media goroutine needs it for each SACK.
		if out := c.translate(buffer[:0], s, p); out != nil {
			c.link.Send(out)
		}
	})
}

// translate builds the packet for the client in a buffer. It returns nil if nothing is left to send.
func (c *Channels) translate(buffer []byte, s *sender, p []byte) []byte {
	c.mu.Lock()
	defer c.mu.Unlock()
	if s != c.sender {
		return nil
	}
	defer c.transmit()
	out := s.translate(appendHeader(buffer, c.state.Ports, c.state.PeerTag), p, time.Now())
	if c.dropped, s.withheld = c.dropped+s.withheld, 0; len(out) > packetHeader {
		return sealPacket(out)
	}
	return nil
}

// tick repeats a step of the handshake or a reset request, and ends a sender that has been idle since the last tick.
func (c *Channels) tick() {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.config.Tasks.Context().Err() != nil {
		c.close()
	}
	a := c.state
	if p := a.initiate(); p != nil {
		c.link.Send(p)
	}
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
