package forward

import (
	"github.com/fjord-media/fjord/sfu/internal/jsep"
	"github.com/fjord-media/fjord/sfu/rtp"
)

// CodecSeen reports the first media packet on an m-line of Inputs.Watch.
type CodecSeen struct {
	Mid   string
	Codec jsep.Codec
}

func (CodecSeen) mediaEvent() {}

// openLine is an m-line on which the client may send, but which has no track yet.
type openLine struct {
	jsep.Line
	seen bool // of the media goroutine
}

// Watch notes such an m-line. Its packets are dropped.
func (c *Inputs) Watch(l jsep.Line) { c.open = append(c.open, &openLine{Line: l}) }

// isOpen reports whether a packet with an unknown SSRC belongs to such an m-line.
func (u *uplink) isOpen(c *Inputs, p *rtp.Packet) bool {
	for _, l := range c.open {
		if p.SSRC != l.SSRC && string(p.Extension(l.Extensions[jsep.ExtMid])) != l.Mid {
			continue
		}
		for _, codec := range l.Codecs {
			if codec.PayloadType == p.PayloadType && !l.seen {
				l.seen = true
				u.link.emit(CodecSeen{Mid: l.Mid, Codec: codec})
			}
		}
		return true
	}
	return false
}
