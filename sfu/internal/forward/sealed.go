package forward

import (
	"encoding/binary"
	"slices"

	"github.com/fjord-media/fjord/sfu/rtp"
	"github.com/fjord-media/fjord/sfu/transport"
)

// sealedLog lets a subscriber without RTX receive a video packet again under its own sequence
// number. It is a ring by outgoing number, guarded by downTrack.mu.
//
// Invariant: a number leaves with one ciphertext only, or its SRTP nonce would protect two packets.
// Keeping the ciphertext would take up to 6 MB for each subscriber. So the packet is rebuilt from the
// shared history, and is sent only if its authentication tag is that of the first transmission.
type sealedLog []sealedVideo

// sealedVideo is what the history and the rewriter do not know about a packet that was sent.
type sealedVideo struct {
	extended  uint64
	tag       uint64 // the last bytes of the ciphertext
	transport uint16
	even      uint16 // see transport.Batch.Even
	playout   delayUnits
}

// fit grows the log to hold a span of numbers. Each entry is copied into both of its new slots, because
// it also says that the lower numbers of its slot may have been sent.
func (l *sealedLog) fit(span int) {
	for len(*l) < span {
		*l = slices.Concat(*l, *l)
	}
}

func tagOf(sealed []byte) uint64 { return binary.BigEndian.Uint64(sealed[len(sealed)-8:]) }

// writeLogged is writeVideo for a subscriber with a sealedLog. A NACK may overtake the first
// transmission, so either may come first. d.mu is held.
func (d *downTrack) writeLogged(p *rtp.Packet, numbers rewritten, out *transport.Batch) {
	if variant := d.choice.current; variant != none {
		d.sealed.fit(d.track.variants[variant].history.Span())
	}
	logged := &d.sealed[numbers.extended%uint64(len(d.sealed))]
	if logged.extended < numbers.extended {
		h := d.header(numbers)
		if d.codec.PlayoutID != 0 {
			numbers.playout = d.playout.announce(d.link, d.track, p, numbers.timestamp)
		}
		buffer, size, length := d.sealVideo(h, p, numbers, out.Even, out)
		*logged = sealedVideo{numbers.extended, tagOf(buffer), h.TransportSequence, uint16(out.Even), numbers.playout}
		out.Add(buffer)
		d.count(h, size, length)
		return
	}
	if logged.extended > numbers.extended {
		return // too old to know whether it was sent
	}
	h := d.plainHeader(numbers)
	h.TransportSequence, numbers.playout = logged.transport, logged.playout
	buffer, _, _ := d.sealVideo(h, p, numbers, int(logged.even), out)
	if tagOf(buffer) != logged.tag {
		d.link.tally.Refused.Add(1)
		return
	}
	if e := d.down.bandwidth.estimator; e != nil && h.TransportID != 0 {
		e.Resent(logged.transport)
	}
	out.Add(buffer)
	d.link.tally.Repeated.Add(1)
}
