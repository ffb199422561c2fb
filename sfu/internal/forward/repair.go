package forward

import (
	"encoding/binary"
	"slices"
	"time"

	"github.com/pion/rtcp"

	"github.com/fjord-media/fjord/sfu/internal/srtp"
	"github.com/fjord-media/fjord/sfu/rtp"
	"github.com/fjord-media/fjord/sfu/transport"
)

const (
	// maxRetries is how many NACKs for one packet are answered.
	maxRetries = 3
	// maxScreenRetries is higher, because the first answers are lost with the burst that reveals a narrow
	// link, and a screen's keyframe then takes seconds.
	maxScreenRetries = 10
	// repeatSpacing is the least time between two answers while the RTT is unknown or shorter.
	repeatSpacing = int64(20 * time.Millisecond)
)

// repair is the RTX stream of one video track (RFC 4588). It is guarded by downTrack.mu.
type repair struct {
	stream   *srtp.Stream // nil: the client has no RTX, see sealedLog
	sequence uint32
}

func (r *repair) seal(buffer []byte, from, headerLen int) []byte {
	return r.stream.SealCycle(buffer, from, headerLen, r.sequence>>16)
}

// retries limits the answers to NACKs, by sequence number. It is nil until the first NACK.
type retries []retry

type retry struct {
	sequence uint16
	count    uint8
	queued   bool // the last answer waits in the pacer; of screen shares only
	at       int64
}

// of is the entry of a packet.
func (r *retries) of(sequence uint16) *retry {
	if *r == nil {
		*r = make(retries, historySize)
	}
	e := &(*r)[sequence%historySize]
	if e.sequence != sequence {
		*e = retry{sequence: sequence}
	}
	return e
}

// dequeued starts the wait for the next answer, when the last one leaves the pacer.
func (r retries) dequeued(sequence uint16, now int64) {
	if r == nil {
		return
	}
	if e := &r[sequence%historySize]; e.sequence == sequence && e.queued {
		e.queued, e.at = false, now
	}
}

// resend answers a NACK.
func (d *downlink) resend(n *rtcp.TransportLayerNack, now int64) {
	t, route := d.find(n.MediaSSRC), d.transport.Load().Route()
	if t == nil || route == nil {
		return
	}
	d.numbers = d.numbers[:0]
	for _, pair := range n.Nacks {
		d.numbers = slices.AppendSeq(d.numbers, pair.Range)
	}
	d.link.tally.Wanted.Add(int64(len(d.numbers)))
	out := transport.NewBatch(t.track.Kind() == Video)
	defer out.Release()
	out.Aim(route)
	d.refillRepairs(now)
	if t.resend(d.numbers[:min(len(d.numbers), historySize)], now, out) {
		t.choose(now)
	}
	t.fetchAwaited(now)
}

// resend repeats packets by their outgoing numbers, each at most once per RTT. It reports
// whether the video needs a keyframe, because one of them cannot be repeated.
func (d *downTrack) resend(numbers []uint16, now int64, out *transport.Batch) (broken bool) {
	spacing := max(d.down.roundTrip.Load()*3/4, repeatSpacing) // the client's RTT may be lower than ours
	d.mu.Lock()
	defer d.mu.Unlock()
	limit := uint8(maxRetries)
	if d.audio == nil && d.track.screen.Load() {
		limit = maxScreenRetries
	}
	for i, n := range numbers {
		r := d.retries.of(n)
		switch {
		case r.queued || r.count > 0 && now-r.at < spacing:
		case r.count >= limit:
			d.link.tally.Refused.Add(1)
			broken = broken || d.needs(n)
		case d.audio != nil:
			d.resendAudio(numbers[i:], r, now, out)
		case d.needs(n):
			broken = !d.resendVideo(n, r, now, out) || broken
		}
	}
	if broken {
		d.keyFrames.want(now)
	}
	return broken
}

// needs reports whether the client's video decoder still has a use for a packet. d.mu is held.
func (d *downTrack) needs(sequence uint16) bool {
	out := d.rewrite.extend(sequence)
	repairable := d.audio == nil && (d.repair.stream != nil || d.sealed != nil)
	return repairable && d.choice.current != none && out >= d.keyFrame.extended && out <= d.rewrite.last
}

// resendVideo reports false if the packet is too old to be kept. d.mu is held.
func (d *downTrack) resendVideo(sequence uint16, r *retry, now int64, out *transport.Batch) bool {
	s, extended, ok := d.rewrite.origin(sequence)
	if !ok {
		return false
	}
	history := d.track.variants[s.variant].history
	p := history.Get(extended)
	if p == nil && d.backfill.covers(s.variant, now) && !history.Expired(extended) {
		return d.backfill.await(extended, sequence, now)
	}
	if p == nil {
		// Otherwise it is missing here too, and forwarded if it arrives. One from before the track's
		// first packet went to the publisher's previous node.
		return !history.Expired(extended) && extended > d.track.variants[s.variant].first.Load()
	}
	defer p.Release()
	numbers, b := s.apply(p), &d.down.bandwidth
	if numbers.filler {
		return true
	}
	sent := 0
	for ; (sent == 0 || sent < b.copies && b.spares.Take(wireSize(p))) && b.repairs.Take(wireSize(p)); sent++ {
		if !d.down.pacing.hold(pacedPacket{d, p, numbers, true}) {
			d.repeat(p, numbers, out)
		} else {
			// A screen's repairs can fill the pacer for several RTTs. Answers to the NACKs of that time would
			// delay the other repairs, and use up the retries of a packet that has not left yet.
			r.queued = d.track.screen.Load()
		}
	}
	if sent == 0 {
		b.behindAt = now
		d.link.tally.Refused.Add(1)
		return true
	}
	r.count, r.at = r.count+1, now
	if now-p.Arrival >= d.down.roundTrip.Load()*3/4 { // otherwise the NACK has crossed the first transmission
		d.noteRepair(numbers, now)
	}
	return true
}

// repeat protects a retransmission into the batch. d.mu is held.
func (d *downTrack) repeat(p *rtp.Packet, numbers rewritten, out *transport.Batch) {
	if d.superseded {
		return
	}
	if d.sealed != nil {
		d.writeLogged(p, numbers, out)
		return
	}
	h := d.header(numbers)
	d.repair.sequence++
	h.PayloadType, h.SSRC, h.Sequence = d.codec.RTX, d.rtx, uint16(d.repair.sequence)
	buffer, from := out.Open(maxHeader + 2 + len(p.Payload()) + srtp.Overhead)
	buffer = d.appendHeader(buffer, h, p, numbers)
	size := len(buffer) - from
	buffer = appendPayload(binary.BigEndian.AppendUint16(buffer, uint16(numbers.extended)), p, numbers)
	d.down.sent(h, len(buffer)-from)
	out.Add(d.repair.seal(buffer, from, size))
	d.link.tally.Repeated.Add(1)
}

// paddingSize is the largest padding of an RTP packet (RFC 3550 §5.1).
const paddingSize = 255

// canProbe reports whether the track can carry padding that the client reports on.
func (d *downTrack) canProbe() bool { return d.codec.RTX != 0 && d.codec.TransportID != 0 }

// pad sends about so many bytes of nothing as retransmissions: they disturb no
// decoder.
func (d *downTrack) pad(bytes int) {
	route := d.down.transport.Load().Route()
	if route == nil {
		return
	}
	out := transport.NewBatch(d.track.Kind() == Video)
	defer out.Release()
	out.Aim(route)
	d.writePadding(bytes, out)
}

// writePadding protects the packets of pad into the batch.
func (d *downTrack) writePadding(bytes int, out *transport.Batch) {
	var padding [paddingSize]byte
	padding[paddingSize-1] = paddingSize
	d.mu.Lock()
	defer d.mu.Unlock()
	for ; bytes > 0 && !d.superseded && !d.outage.holds; bytes -= rtp.MaxHeader + paddingSize + packetOverhead {
		d.repair.sequence++
		h := d.header(rewritten{timestamp: d.rewrite.lastRTP})
		h.PayloadType, h.SSRC, h.Sequence, h.Padding = d.codec.RTX, d.rtx, uint16(d.repair.sequence), true
		buffer, from := out.Open(rtp.MaxHeader + paddingSize + srtp.Overhead)
		buffer = h.Append(buffer)
		size := len(buffer) - from
		out.Add(d.repair.seal(append(buffer, padding[:]...), from, size))
		d.down.sent(h, size+paddingSize)
	}
}
