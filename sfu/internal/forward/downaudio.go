package forward

import (
	"sync/atomic"

	"github.com/fjord-media/fjord/sfu/internal/red"
	"github.com/fjord-media/fjord/sfu/internal/srtp"
	"github.com/fjord-media/fjord/sfu/rtp"
	"github.com/fjord-media/fjord/sfu/transport"
)

// keptAudio is how many audio packets can be retransmitted. Older ones would miss the jitter buffer.
const keptAudio = 32

// downAudio protects the audio of one subscription against loss, with RED and retransmissions.
// Neither costs anything before packets are lost or queued.
type downAudio struct {
	distance atomic.Int32 // how many earlier packets each packet repeats

	// Audio has no RTX stream, and protecting other bytes under the same number would repeat a
	// nonce. So a retransmission is a copy of the ciphertext. Guarded by downTrack.mu; nil
	// until the first NACK.
	kept []sealedPacket
}

type sealedPacket struct {
	extended  uint64
	transport uint16
	distance  int
	bytes     []byte
}

// writeAudio protects an audio packet into the batch. d.mu is held.
func (d *downTrack) writeAudio(p *rtp.Packet, numbers rewritten, out *transport.Batch) {
	var earlier [red.MaxDistance]*rtp.Packet
	var blocks [red.MaxDistance]red.Block
	primary := red.Block{PayloadType: d.codec.PayloadType, Data: p.Payload()}
	oldest, complete := d.redundancy(p, primary, &earlier, &blocks)
	redundant := blocks[oldest:]

	h := d.header(numbers)
	if len(redundant) > 0 {
		h.PayloadType = d.codec.RED
	}
	buffer, from := out.Open(rtp.MaxHeader + red.Size(redundant, primary) + srtp.Overhead)
	buffer = h.Append(buffer)
	size := len(buffer) - from
	if len(redundant) > 0 {
		buffer = red.Append(buffer, redundant, primary)
		d.link.tally.Redundant.Add(1)
	} else {
		buffer = append(buffer, primary.Data...)
	}
	for _, e := range earlier[oldest:] {
		e.Release()
	}
	d.count(h, size, len(buffer)-from-size)
	buffer = d.stream.SealCycle(buffer, from, size, numbers.cycle())
	out.Add(buffer)
	if d.audio.kept != nil {
		k := &d.audio.kept[numbers.extended%keptAudio]
		*k = sealedPacket{numbers.extended, h.TransportSequence, complete, append(k.bytes[:0], buffer[from:]...)}
	}
}

// redundancy fills earlier and blocks from their ends with the packets before p, which the
// caller releases. It returns the index of the oldest, and how many directly precede p.
func (d *downTrack) redundancy(
	p *rtp.Packet, primary red.Block, earlier *[red.MaxDistance]*rtp.Packet, blocks *[red.MaxDistance]red.Block,
) (oldest, complete int) {
	oldest = red.MaxDistance
	distance := uint64(d.audio.distance.Load())
	if distance == 0 || d.codec.RED == 0 || len(primary.Data) == 0 {
		return oldest, 0
	}
	history := d.track.variants[0].history
	for back := uint64(1); back <= min(distance, p.Extended-d.rewrite.current().first); back++ {
		e := history.Get(p.Extended - back)
		if e == nil {
			continue // lost on the uplink; receivers place blocks by their timestamps
		}
		b := red.Block{PayloadType: primary.PayloadType, Offset: p.Timestamp - e.Timestamp, Data: e.Payload()}
		if !red.Fits(b, red.Size(blocks[oldest:], primary)) {
			e.Release()
			break
		}
		oldest--
		earlier[oldest], blocks[oldest] = e, b
		if red.MaxDistance-oldest == int(back) {
			complete++
		}
	}
	return oldest, complete
}

// resendAudio repeats the first packet of a NACK's list, unless RED has supplied it. d.mu is held.
func (d *downTrack) resendAudio(missing []uint16, r *retry, now int64, out *transport.Batch) {
	a := d.audio
	if a.kept == nil {
		a.kept = make([]sealedPacket, keptAudio)
	}
	lost := d.rewrite.extend(missing[0])
	run := 1 // of consecutive missing packets; the one after it has arrived
	for run < len(missing) && missing[run] == missing[0]+uint16(run) {
		run++
	}
	k, next := &a.kept[lost%keptAudio], &a.kept[(lost+uint64(run))%keptAudio]
	if k.extended != lost || next.extended == lost+uint64(run) && next.distance >= run {
		return
	}
	b := &d.down.bandwidth
	b.repairs.Spend(len(k.bytes) + packetOverhead) // audio comes first: video waits for the debt
	if b.estimator != nil && d.codec.TransportID != 0 {
		b.estimator.Resent(k.transport)
	}
	buffer, _ := out.Open(len(k.bytes))
	out.Add(append(buffer, k.bytes...))
	r.count, r.at = r.count+1, now
	d.link.tally.Repeated.Add(1)
}
