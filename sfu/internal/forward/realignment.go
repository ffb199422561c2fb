package forward

import "github.com/pion/rtcp"

// realignment is a downlink's state until its transport-wide sequence numbers are above the lost
// node's. While they are below, the client's feedback reaches up to those, and so reports all packets
// in flight as lost.
type realignment struct {
	skipped bool
	to      uint16
}

// skipsFeedback reports whether a feedback message is to be ignored. It runs on the media goroutine.
func (d *downlink) skipsFeedback(p *rtcp.TransportLayerCC) bool {
	r := d.realignment.Load()
	if r == nil {
		return false
	}
	last := p.BaseSequenceNumber + p.PacketStatusCount - 1
	if ahead := int16(last - uint16(d.sequence.Load())); ahead > 0 {
		d.sequence.Add(uint32(ahead))
		r.skipped, r.to = true, last
		return true
	}
	if r.skipped && int16(p.BaseSequenceNumber-r.to) <= 0 {
		return true
	}
	d.realignment.Store(nil)
	return false
}
