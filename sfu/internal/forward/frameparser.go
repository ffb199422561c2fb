package forward

import (
	"github.com/fjord-media/fjord/sfu/codec"
	"github.com/fjord-media/fjord/sfu/internal/svc"
	"github.com/fjord-media/fjord/sfu/rtp"
)

// frameParser fills Packet.Frame for the packets of one track.
type frameParser struct {
	payload     codec.Parser
	descriptors []svc.Descriptors // by variant; empty before the first dependency descriptor
}

// parse reads the payload, and the dependency descriptor in the header extension with an ID, if
// there is one. It reports false for a malformed descriptor. p.Extended must be set.
func (f *frameParser) parse(p *rtp.Packet, variant int, descriptorID uint8) bool {
	p.Frame = f.payload(p.Payload())
	b := p.Extension(descriptorID)
	if b == nil {
		return true
	}
	for len(f.descriptors) <= variant {
		f.descriptors = append(f.descriptors, svc.Descriptors{})
	}
	if f.descriptors[variant].Parse(b, p.Extended, &p.Frame) != nil {
		return false
	}
	p.Frame.Descriptor = descriptorID
	return true
}

// lacksTable follows parse. It reports whether the variant's layers are unknown until its next keyframe.
func (f *frameParser) lacksTable(p *rtp.Packet, variant int) bool {
	return p.Frame.Descriptor != 0 && f.descriptors[variant].LacksTable()
}
