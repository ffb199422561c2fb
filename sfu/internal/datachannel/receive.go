package datachannel

import "time"

// receive takes a packet of the client.
func (c *Channels) receive(p []byte) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.closed {
		return
	}
	replies, sack, err := c.state.receive(p)
	if err != nil {
		c.fail(err)
		return
	}
	for _, reply := range replies {
		c.link.Send(reply)
	}
	if sack != nil && c.sender != nil {
		c.sender.acknowledge(sack, time.Now())
	} else if sack != nil {
		c.acknowledgeDirect(sack, time.Now())
	}
	c.startReaders()
	c.transmit()
}

// linkClosed takes the end of DTLS, which ends the association as ABORT does.
func (c *Channels) linkClosed() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.state.Ended = true
	c.transmit()
}

func (c *Channels) startReaders() {
	for label := range c.state.Inboxes {
		if c.paused || c.readers[label] {
			continue
		}
		c.readers[label] = true
		c.spawn(func() {
			for message, ok := c.next(label); ok; message, ok = c.next(label) {
				c.config.Receive(label, message)
			}
		})
	}
}

// next returns a reader's next message, or ends the reader.
func (c *Channels) next(label string) ([]byte, bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	a := c.state
	if c.paused || len(a.Inboxes[label]) == 0 {
		delete(c.readers, label)
		c.confirmPause()
		return nil, false
	}
	message, before := popLabel(a.Inboxes, label), a.Unread
	if a.Unread -= cost(message); before > receiveWindow/2 && !a.Ended {
		// The client may be waiting for the window, also with its lossy messages, so it opens in small steps.
		if c.freed += cost(message); c.freed >= minWindow || a.Unread <= receiveWindow/2 {
			c.freed = 0
			c.link.Send(a.sack())
		}
	}
	return message, true
}
