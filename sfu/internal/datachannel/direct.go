package datachannel

import (
	"encoding/binary"
	"slices"
	"sync"
	"time"

	"github.com/fjord-media/fjord/internal/base/run"
)

const (
	// directLimit is the largest flight that needs no congestion control: every window has room for it.
	directLimit = minPrompt
	// minDirectWait keeps jitter from starting a sender.
	minDirectWait = 100 * time.Millisecond
	// A client acknowledges every second packet, and a single one after sackDelay (RFC 9260 §6.2).
	sackDelay = 200 * time.Millisecond
	// streamGap is the longest time between packets after which a further one is expected within sackDelay.
	streamGap = 150 * time.Millisecond
)

// direct transmits a flight of a few small messages. That is all that most messages need, and
// costs far less than Pion's association. After a gap or a second timeout, a sender transmits the whole flight again.
type direct struct {
	sent     int           // messages at the head of the flight
	since    time.Time     // of the first of them, or of the last progress
	rtt      time.Duration // of the last message that had an empty flight; 0: not known
	last     time.Time     // of the last packet
	deferred bool          // the flight is one packet, whose SACK may wait for the next
	timed    bool          // since is when the first was sent
	repeated bool          // without progress since
	failed   bool
	timer    *time.Timer
}

// sendDirectly reports false if the flight needs a sender.
func (c *Channels) sendDirectly() bool {
	d, out, now := &c.direct, &c.state.Out, time.Now()
	fresh := out.Messages[d.sent:]
	unfit := func(m outgoing) bool { return len(m.Payload) > fragmentSize || m.Lossy && now.After(m.expires) }
	if d.failed || out.Bytes+out.LossyBytes > directLimit || len(c.backlog.flows) > 0 || slices.ContainsFunc(fresh, unfit) {
		return false
	}
	if len(fresh) == 0 {
		return true
	}
	// A SACK costs as much as a packet, so a stream gets one for two. It shows a loss by its next packet.
	begins := d.sent == 0 || d.deferred
	d.deferred, d.last = d.sent == 0 && now.Sub(d.last) < streamGap && out.Bytes+out.LossyBytes < fragmentSize/2, now
	if begins {
		d.timed = !d.deferred
		c.awaitAcknowledgement(now)
	}
	c.sendBundled(fresh)
	d.sent = len(out.Messages)
	return true
}

var packetBuffers = sync.Pool{New: func() any { return new([packetSize]byte) }}

// sendBundled takes messages of one fragment each.
func (c *Channels) sendBundled(list []outgoing) {
	buffer, _ := packetBuffers.Get().(*[packetSize]byte)
	defer packetBuffers.Put(buffer)
	for len(list) > 0 {
		p := appendHeader(buffer[:0], c.state.Ports, c.state.PeerTag)
		for ; len(list) > 0 && len(p)+dataHeader+len(list[0].Payload) <= packetSize; list = list[1:] {
			list[0].withheld = true // a sender must not count it as dropped
			p = list[0].appendChunk(p, !c.direct.deferred)
		}
		c.link.Send(sealPacket(p))
	}
}

// appendChunk adds the DATA chunk of a message of one fragment.
func (m *outgoing) appendChunk(b []byte, immediateSack bool) []byte {
	flags := uint32(flagBegin | flagEnd)
	if immediateSack {
		flags |= flagImmediate
	}
	if m.Lossy {
		flags |= flagUnordered
	}
	size := uint32(dataHeader + len(m.Payload))
	for _, word := range [...]uint32{chunkData<<24 | flags<<16 | size, m.TSN, uint32(m.Stream)<<16 | uint32(m.Sequence), m.Protocol} {
		b = binary.BigEndian.AppendUint32(b, word)
	}
	return pad(append(b, m.Payload...))
}

func (d *direct) wait() time.Duration {
	if d.rtt == 0 {
		return maxRTO * time.Millisecond
	}
	wait := max(minDirectWait, 2*d.rtt)
	if d.deferred {
		wait += sackDelay
	}
	return min(wait, maxRTO*time.Millisecond)
}

func (c *Channels) awaitAcknowledgement(now time.Time) {
	d := &c.direct
	if d.since = now; d.timer != nil {
		d.timer.Reset(d.wait())
		return
	}
	d.timer = run.Timer(d.wait(), c.abort, func() {
		c.mu.Lock()
		defer c.mu.Unlock()
		if d.sent > 0 && time.Since(d.since) >= d.wait() {
			c.acknowledgementOverdue()
		}
	})
}

// acknowledgementOverdue repeats a reliable flight once, because a busy client is more often the
// cause than a loss. Lossy messages need a sender, which can abandon them.
func (c *Channels) acknowledgementOverdue() {
	d, out := &c.direct, &c.state.Out
	if d.repeated || out.LossyBytes > 0 {
		d.failed = true
		c.transmit()
		return
	}
	d.deferred = false
	d.repeated, d.timed, d.rtt = true, false, d.wait() // that doubles the wait (RFC 9260 §6.3.3)
	c.sendBundled(out.Messages[:d.sent])
	c.awaitAcknowledgement(time.Now())
}

// acknowledgeDirect takes the body of a SACK. After a move it may cover TSNs that only the old node has sent.
func (c *Channels) acknowledgeDirect(sack []byte, now time.Time) {
	d, out := &c.direct, &c.state.Out
	if d.sent == 0 {
		return
	}
	d.failed = d.failed || u16(sack[8:]) > 0 // it has gaps
	arrived := min(d.sent, int(int32(u32(sack)-out.first()))+1)
	if arrived <= 0 {
		return
	}
	out.acknowledge(out.Messages[arrived-1].TSN)
	if d.timed {
		d.rtt, d.timed = max(now.Sub(d.since), 1), false
	}
	d.repeated, d.deferred = false, false
	if d.sent -= arrived; d.sent > 0 {
		c.awaitAcknowledgement(now)
	} else {
		d.timer.Stop()
	}
}

// stop leaves the flight to a sender, or follows the flight's end.
func (d *direct) stop() {
	if d.sent, d.deferred, d.repeated, d.failed = 0, false, false, false; d.timer != nil {
		d.timer.Stop()
	}
}
