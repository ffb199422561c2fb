package forward

import (
	"sync"
	"sync/atomic"
	"time"

	"github.com/fjord-media/fjord/sfu/codec"
	"github.com/fjord-media/fjord/sfu/internal/allocator"
	"github.com/fjord-media/fjord/sfu/internal/srtp"
	"github.com/fjord-media/fjord/sfu/rtp"
	"github.com/fjord-media/fjord/sfu/transport"
)

// downTrack is a subscription of a WebRTC peer: the Sink that rewrites,
// protects and sends a track's packets.
type downTrack struct {
	link  *Link
	down  *downlink
	track *Track
	codec Format
	ssrc  uint32
	rtx   uint32
	audio *downAudio   // nil for video
	rank  atomic.Int32 // of the target layer, for dynacast

	mu       sync.Mutex // never held while sending
	stream   *srtp.Stream
	rewrite  rewriter
	choice   choice
	replayed uint64 // of the current variant: numbers up to here were sent from history
	behind   uint64 // from here on all is sent from history; 0: nothing is
	waiting  int64  // arrival of the first packet that it could not begin with; 0: none yet
	stalled  bool   // the variant comes from a new stream, of which no key frame came yet
	playout  playout
	repair   repair
	sealed   sealedLog // nil unless the client sends NACKs for video and has no RTX
	retries  retries
	backfill *backfill // nil but after a move
	outage   outage

	ended bool // of the mailbox

	floor      uint64 // numbers up to here were given by the subscription that it continues
	superseded bool   // another downTrack continues its SSRCs
	newSource  bool   // nothing was sent yet, and its SSRCs may have carried another track
	lead       uint64 // the audio packet to begin with; 0: the next one

	keyFrame  rewritten // the first packet of the newest keyframe
	keyFrames keyFrameBackoff

	// of the subscriber's media goroutine
	upgrades allocator.Backoff
	lost     int64 // that the client has reported
	reported reportedLoss

	line lineCount // as the client reports it

	packets, octets atomic.Uint32 // sent, for sender reports
	newest          atomic.Uint64 // monotonic time of the newest packet
}

// Forward implements Sink.
func (d *downTrack) Forward(variant int, batch []*rtp.Packet) {
	out := transport.NewBatch(d.track.Kind() == Video)
	defer out.Release()
	d.forward(variant, batch, out)
}

// forward implements batcher.
func (d *downTrack) forward(variant int, batch []*rtp.Packet, out *transport.Batch) {
	route := d.down.transport.Load().Route()
	if route == nil {
		return
	}
	out.Aim(route)
	switched, reason := d.fill(variant, batch, out)
	if out.Full() {
		out.Flush()
	}
	if switched {
		d.announce(variant, reason)
	}
}

// fill puts what the client gets of some packets into the batch. It reports a
// change of the variant and why it was.
func (d *downTrack) fill(variant int, batch []*rtp.Packet, out *transport.Batch) (switched bool, reason string) {
	d.mu.Lock()
	defer d.mu.Unlock()                                       // even if it panics: the client's other tracks go on
	if d.choice.current == none && d.choice.pending == none { // the track's first packets
		d.choice.pending, d.choice.reason = d.best()
	}
	from := 0
	if variant == d.choice.pending {
		from, switched = d.change(variant, batch, out)
	}
	if variant == d.choice.current && d.behind == 0 {
		for _, p := range batch[from:] {
			d.add(p, out)
		}
	}
	return switched, d.choice.reason
}

// change switches to the pending variant if the batch, or the history, has a
// key frame to begin with. It says where in the batch to go on.
func (d *downTrack) change(variant int, batch []*rtp.Packet, out *transport.Batch) (from int, switched bool) {
	if d.lead != 0 && d.beginAtOnset(batch, out) {
		return len(batch), true
	}
	for i, p := range batch {
		if p.Frame.KeyFrame {
			d.begun(variant, p)
			return i, true
		}
	}
	if d.replay(variant, batch, out) {
		return len(batch), true
	}
	return 0, false
}

func (d *downTrack) begun(variant int, first *rtp.Packet) {
	d.rewrite.target = d.selection(variant)
	d.rewrite.change(variant, first, d.elapsed(variant, first))
	d.choice.current, d.choice.pending = variant, none
	d.replayed, d.behind, d.stalled, d.newSource = 0, 0, false, false
}

// maxSkew bounds by how much sender reports may contradict arrival times.
const maxSkew = int64(5 * time.Second)

// elapsed is the time from the last forwarded frame to the first packet of another stream. Arrival
// times would add the change of the uplink's queueing delay, and move the video against its audio,
// so sender reports count if both streams have one.
func (d *downTrack) elapsed(variant int, first *rtp.Packet) int64 {
	if d.newSource {
		return d.sinceLast()
	}
	r := &d.rewrite
	byArrival := first.Arrival - r.lastAt
	s, ok := r.now()
	if !ok {
		return byArrival
	}
	last, knownLast := d.track.variants[s.variant].sampledAt(s.first, r.lastRTP-s.timestamp)
	next, knownNext := d.track.variants[variant].sampledAt(first.Extended, first.Timestamp)
	if skew := next - last - byArrival; !knownLast || !knownNext || max(skew, -skew) > maxSkew {
		return byArrival
	}
	return next - last
}

// add rewrites one packet, and protects it into the batch or hands it to the pacer. d.mu is held.
func (d *downTrack) add(p *rtp.Packet, out *transport.Batch) {
	if d.superseded || d.outage.holds {
		return
	}
	if p.Extended <= d.replayed {
		d.supply(p, out)
		return // late: the client asks for it
	}
	numbers, ok := d.place(p)
	if !ok || numbers.extended <= d.floor {
		return
	}
	d.newest.Store(uint64(p.Arrival))
	if d.audio != nil {
		d.writeAudio(p, numbers, out)
		return
	}
	if p.Extended < d.rewrite.seen && !numbers.filler {
		d.noteRepair(numbers, p.Arrival)
	}
	// H.264 marks several packets of one keyframe.
	if k := d.keyFrame; p.Frame.KeyFrame && numbers.extended > k.extended && (k.extended == 0 || numbers.timestamp != k.timestamp) {
		d.keyFrame, d.keyFrames.wanted = numbers, false
	}
	if !d.down.pacing.hold(pacedPacket{d, p, numbers, false}) {
		d.writeVideo(p, numbers, out)
	}
}

// writeVideo protects a video packet into the batch. d.mu is held.
func (d *downTrack) writeVideo(p *rtp.Packet, numbers rewritten, out *transport.Batch) {
	if d.sealed != nil {
		d.writeLogged(p, numbers, out)
		return
	}
	h := d.header(numbers)
	if d.codec.PlayoutID != 0 {
		numbers.playout = d.playout.announce(d.link, d.track, p, numbers.timestamp)
	}
	buffer, size, length := d.sealVideo(h, p, numbers, out.Even, out)
	out.Add(buffer)
	d.count(h, size, length)
}

// sealVideo returns the buffer for out.Add, and the sizes of the header and the payload.
func (d *downTrack) sealVideo(h rtp.Header, p *rtp.Packet, numbers rewritten, even int, out *transport.Batch) (buffer []byte, size, length int) {
	length = len(p.Payload())
	padding := rtp.Padding(length, even)
	if numbers.filler {
		h.Marker, length, padding = false, 0, rtp.Padding(0, 1)
	}
	h.Padding = len(padding) > 0
	buffer, from := out.Open(maxHeader + length + len(padding) + srtp.Overhead)
	buffer = d.appendHeader(buffer, h, p, numbers)
	size = len(buffer) - from
	if !numbers.filler {
		buffer = appendPayload(buffer, p, numbers)
	}
	return d.stream.SealCycle(append(buffer, padding...), from, size, numbers.cycle()), size, length
}

// count notes a packet for sender reports and for the estimator.
func (d *downTrack) count(h rtp.Header, header, payload int) {
	d.packets.Add(1)
	d.octets.Add(uint32(payload))
	d.down.sent(h, header+payload)
}

// maxHeader is the size of the largest header that appendHeader writes.
const maxHeader = rtp.MaxHeader + 2 + rtp.MaxExtension + 2 + 3 + 3

// appendHeader writes a header, with the packet's dependency descriptor if the client takes it, and its playout delay.
func (d *downTrack) appendHeader(buffer []byte, h rtp.Header, p *rtp.Packet, numbers rewritten) []byte {
	described := d.codec.DescriptorID != 0 && p.Frame.Descriptor != 0 && !numbers.filler
	if !described && numbers.playout == 0 {
		return h.Append(buffer)
	}
	var scratch [rtp.MaxExtension]byte
	var extensions [2]rtp.HeaderExtension
	delay, n := numbers.playout.extension(), 0
	if described {
		descriptor := numbers.edit.Append(scratch[:0], p.Extension(p.Frame.Descriptor), numbers.shift.Picture, numbers.layer)
		extensions[n], n = rtp.HeaderExtension{ID: d.codec.DescriptorID, Data: descriptor}, n+1
	}
	if numbers.playout != 0 {
		extensions[n], n = rtp.HeaderExtension{ID: d.codec.PlayoutID, Data: delay[:]}, n+1
	}
	return h.AppendWith(buffer, extensions[:n]...)
}

func appendPayload(buffer []byte, p *rtp.Packet, numbers rewritten) []byte {
	at := len(buffer)
	buffer = append(buffer, p.Payload()...)
	codec.ShiftVP8(buffer[at:], p.Frame, numbers.shift)
	return buffer
}

// place gives a packet of the current variant its numbers. A new stream of the
// variant is joined to the old one where a decoder can begin with it.
func (d *downTrack) place(p *rtp.Packet) (out rewritten, ok bool) {
	if d.rewrite.renewed(p) || d.endsPause(p) {
		if d.stalled = !p.Frame.KeyFrame; d.stalled {
			return out, false
		}
		d.rewrite.change(d.choice.current, p, d.elapsed(d.choice.current, p))
	}
	return d.rewrite.packet(p)
}

func (d *downTrack) header(out rewritten) rtp.Header {
	h := d.plainHeader(out)
	if h.TransportID != 0 {
		h.TransportSequence = d.down.nextTransport()
	}
	return h
}

// plainHeader is header without a new transport-wide sequence number.
func (d *downTrack) plainHeader(out rewritten) rtp.Header {
	return rtp.Header{
		PayloadType: d.codec.PayloadType, Marker: out.marker, Sequence: uint16(out.extended), Timestamp: out.timestamp, SSRC: d.ssrc,
		TransportID: d.codec.TransportID,
	}
}

// Ended implements Sink. The room's notice does the rest.
func (d *downTrack) Ended() {}

// Failed implements failing: a client that cannot be sent one of its tracks is
// better told than left with a still picture.
func (d *downTrack) Failed(err error) { d.link.listener.Fail(err) }
