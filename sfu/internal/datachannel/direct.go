package datachannel

import (
	"encoding/binary"
	"slices"
	"time"

	"github.com/fjord-media/fjord/internal/run"
)

const (
	// directLimit is the largest flight that needs no congestion control: every window has room for it.
	directLimit = minPrompt
	// minDirectWait keeps jitter from starting a sender.
	minDirectWait = 100 * time.Millisecond
)

// direct transmits a flight of a few small messages once. That is all that most messages need, and
// costs far less than Pion's association. At any sign of loss, a sender transmits the whole flight again.
type direct struct {
	sent   int           // messages at the head of the flight
	since  time.Time     // of the first of them, or of the last progress
	rtt    time.Duration // of the last message that had an empty flight; 0: not known
	timed  bool          // since is when the first was sent
	failed bool
	timer  *time.Timer
}

// sendDirectly reports false if the flight needs a sender.
func (c *Channels) sendDirectly() bool {
	d, out, now := &c.direct, &c.state.Out, time.Now()
	fresh := out.Messages[d.sent:]
	unfit := func(m outgoing) bool { return len(m.Payload) > fragmentSize || m.Lossy && now.After(m.expires) }
	if d.failed || out.Bytes+out.LossyBytes > directLimit || len(c.backlog.flows) > 0 || slices.ContainsFunc(fresh, unfit) {
		return false
	}
	if d.sent == 0 {
		d.timed = true
		c.awaitAcknowledgement(now)
	}
	var bundle []byte
	for i := range fresh {
		m := &fresh[i]
		m.withheld = true // a sender must not count it as dropped
		bundle = append(bundle, pad(m.chunk())...)
		if i+1 == len(fresh) || packetHeader+len(bundle)+dataHeader+len(fresh[i+1].Payload) > packetSize {
			c.link.Send(c.state.packet(bundle))
			bundle = nil
		}
	}
	d.sent = len(out.Messages)
	return true
}

// chunk is the DATA chunk of a message of one fragment. It asks for a SACK without delay.
func (m *outgoing) chunk() []byte {
	flags := uint32(flagBegin | flagEnd | flagImmediate)
	if m.Lossy {
		flags |= flagUnordered
	}
	b := make([]byte, 0, dataHeader+len(m.Payload))
	for _, word := range [...]uint32{chunkData<<24 | flags<<16 | uint32(cap(b)), m.TSN, uint32(m.Stream)<<16 | uint32(m.Sequence), m.Protocol} {
		b = binary.BigEndian.AppendUint32(b, word)
	}
	return append(b, m.Payload...)
}

func (d *direct) wait() time.Duration {
	if d.rtt == 0 {
		return maxRTO * time.Millisecond
	}
	return min(max(minDirectWait, 2*d.rtt), maxRTO*time.Millisecond)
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
			d.failed = true
			c.transmit()
		}
	})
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
	if d.sent -= arrived; d.sent > 0 {
		c.awaitAcknowledgement(now)
	} else {
		d.timer.Stop()
	}
}

// stop leaves the flight to a sender, or follows the flight's end.
func (d *direct) stop() {
	if d.sent, d.failed = 0, false; d.timer != nil {
		d.timer.Stop()
	}
}
