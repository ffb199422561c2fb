package sfu

import (
	"strings"
	"sync"
	"sync/atomic"

	"github.com/fjord-media/fjord/sfu/codec"
	"github.com/fjord-media/fjord/sfu/rtp"
	"github.com/fjord-media/fjord/sfu/signal"
	"github.com/fjord-media/fjord/sfu/srtp"
	"github.com/fjord-media/fjord/sfu/transport"
)

// downTrack is a subscription of a WebRTC peer: the Sink that rewrites,
// protects and sends a track's packets.
type downTrack struct {
	session *session
	down    *downlink
	track   *Track
	codec   outCodec
	ssrc    uint32
	rtx     uint32
	vp8     bool

	mu       sync.Mutex // never held while sending
	stream   *srtp.Stream
	rewrite  rewriter
	choice   choice
	replayed uint64 // of the current variant: numbers up to here were sent from history
	behind   uint64 // from here on all is sent from history; 0: nothing is
	stalled  bool   // the variant comes from a new stream, of which no key frame came yet

	// of the subscriber's media goroutine
	repair repair
	lost   int64 // that the client has reported

	line lineCount // as the client reports it

	packets, octets atomic.Uint32 // sent, for sender reports
	newest          atomic.Uint64 // monotonic time of the newest packet
}

// newDownTrack makes the subscription of a slot; nil before there are keys.
func newDownTrack(s *session, l *slot) *downTrack {
	sealer := s.transport.Sealer()
	if sealer == nil {
		return nil
	}
	d := &downTrack{
		session: s, down: s.down, track: l.track, codec: l.codec, ssrc: l.ssrc, rtx: l.rtx,
		vp8: strings.EqualFold(l.codec.name, "VP8"), stream: sealer.Stream(),
	}
	d.rewrite.begin(l.codec.clockRate)
	d.choice = newChoice(l.track)
	d.choice.paused = l.paused
	if l.codec.rtx != 0 {
		d.repair = repair{stream: sealer.Stream(), sequence: randomUint32() & 0x7fff}
	}
	return d
}

// begin asks for the first variant. It runs on the mailbox.
func (d *downTrack) begin(now int64) { d.choose(now) }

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
	d.rewrite.change(variant, first)
	d.choice.current, d.choice.pending = variant, none
	d.replayed, d.behind, d.stalled = 0, 0, false
}

// add rewrites and protects one packet into the batch. d.mu is held.
func (d *downTrack) add(p *rtp.Packet, out *transport.Batch) {
	if p.Extended <= d.replayed {
		return // late: who misses it asks for it
	}
	numbers, ok := d.place(p)
	if !ok {
		return
	}
	h := d.header(p, numbers)
	payload := p.Payload()
	padding := rtp.Padding(len(payload), out.Even)
	h.Padding = len(padding) > 0
	buffer, from := out.Open(rtp.MaxHeader + len(payload) + len(padding) + srtp.Overhead)
	buffer = h.Append(buffer)
	size := len(buffer) - from
	buffer = append(buffer, payload...)
	if d.vp8 {
		codec.ShiftVP8(buffer[from+size:], p.Frame, numbers.shift)
	}
	buffer = append(buffer, padding...)
	out.Add(d.stream.Seal(buffer, from, size))
	d.packets.Add(1)
	d.octets.Add(uint32(len(payload)))
	d.newest.Store(uint64(p.Arrival))
	if h.TransportID != 0 {
		d.down.sent(h.TransportSequence, size+len(payload))
	}
}

// place gives a packet of the current variant its numbers. A new stream of the
// variant is joined to the old one where a decoder can begin with it.
func (d *downTrack) place(p *rtp.Packet) (out rewritten, ok bool) {
	if d.rewrite.renewed(p) {
		if d.stalled = !p.Frame.KeyFrame; d.stalled {
			return out, false
		}
		d.rewrite.change(d.choice.current, p)
	}
	return d.rewrite.packet(p)
}

func (d *downTrack) header(p *rtp.Packet, out rewritten) rtp.Header {
	h := rtp.Header{
		PayloadType: d.codec.payloadType, Marker: p.Marker, Sequence: uint16(out.extended), Timestamp: out.timestamp, SSRC: d.ssrc,
	}
	if d.codec.transportID != 0 {
		h.TransportID, h.TransportSequence = d.codec.transportID, d.down.nextTransport()
	}
	return h
}

// announce tells the client what it receives now.
func (d *downTrack) announce(variant int, reason string) {
	d.session.post(func() {
		d.session.tell(signal.EncodingSwitched{
			EndpointID: d.track.Owner(), TrackID: d.track.ID(), Encoding: d.track.variants[variant].rid, Reason: reason,
		})
	})
}

// Speech implements listener.
func (d *downTrack) Speech(on bool) {
	d.session.post(func() {
		if l := d.session.slotOf(d.track); l != nil && l.down == d {
			d.session.tell(signal.VADNotification{TrackID: d.track.ID(), Status: status(on)})
		}
	})
}

// Ended implements Sink. The room's notice does the rest.
func (d *downTrack) Ended() {}

// Failed implements failing: a client that cannot be sent one of its tracks is
// better told than left with a still picture.
func (d *downTrack) Failed(err error) { d.session.fail(err) }

// end takes the subscription back. It runs on the mailbox.
func (d *downTrack) end() {
	d.track.Unsubscribe(d)
	d.down.remove(d)
}
