package forward

import (
	"github.com/fjord-media/fjord/sfu/codec"
	"github.com/fjord-media/fjord/sfu/internal/svc"
	"github.com/fjord-media/fjord/sfu/rtp"
)

// frameParser fills Packet.Frame for the packets of one track.
type frameParser struct {
	payload     codec.Parser
	descriptors *svc.Descriptors // nil before the first dependency descriptor
}

// parse reads the payload, and the dependency descriptor in the header extension with an ID, if
// there is one. It reports false for a malformed descriptor.
func (f *frameParser) parse(p *rtp.Packet, descriptorID uint8) bool {
	p.Frame = f.payload(p.Payload())
	b := p.Extension(descriptorID)
	if b == nil {
		return true
	}
	if f.descriptors == nil {
		f.descriptors = new(svc.Descriptors)
	}
	if f.descriptors.Parse(b, &p.Frame) != nil {
		return false
	}
	p.Frame.Descriptor = descriptorID
	return true
}
