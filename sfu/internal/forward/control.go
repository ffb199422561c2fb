package forward

import (
	"github.com/pion/rtcp"

	"github.com/fjord-media/fjord/sfu/rtp"
)

// Side is what one transport carries of a link: the uplink, the downlink or both. Its methods run on
// that transport's media goroutine, and touch no state that belongs to the other one.
type Side struct {
	link             *Link
	uplink, downlink bool
}

// Sides are those of a link with a transport for each direction.
func (l *Link) Sides() (up, down Side) {
	return Side{link: l, uplink: true}, Side{link: l, downlink: true}
}

// Publishes reports whether the client sends on any m-line of this side. Any goroutine may call it.
func (s Side) Publishes() bool { return s.uplink && len(s.link.up.config.Load().mids) > 0 }

// RTP takes decrypted packets of the client.
func (s Side) RTP(batch []*rtp.Packet) {
	if s.uplink {
		s.link.up.take(batch)
	}
}

// Tick sends the feedback that is due, and chooses layers.
func (s Side) Tick(now int64) {
	if s.uplink && now >= s.link.up.report || !s.uplink && now >= s.link.down.report {
		s.updateWorkingSets()
	}
	if s.uplink {
		s.link.up.tick(now)
	}
	if s.downlink {
		s.link.down.tick(now)
		s.link.noteSilence(now)
		s.link.down.sampleLine(now)
	}
}

// RTCP handles a compound packet of the client.
func (s Side) RTCP(packet []byte, arrival int64) {
	decoder, _ := rtcpDecoders.Get().(*rtcpDecoder)
	defer rtcpDecoders.Put(decoder)
	for _, p := range decoder.decode(packet) {
		if report, ok := p.(*rtcp.SenderReport); ok && s.uplink {
			s.link.up.senderReport(report, arrival)
		}
		if s.downlink {
			s.link.down.feedback(p, arrival)
		}
	}
}

func (d *downlink) feedback(p rtcp.Packet, arrival int64) {
	for _, ssrc := range d.stall.requests(p, arrival) {
		d.wantKeyFrame(ssrc, arrival)
	}
	switch p := p.(type) {
	case *rtcp.SenderReport:
		d.received(p.Reports, arrival)
	case *rtcp.ReceiverReport:
		d.received(p.Reports, arrival)
	case *rtcp.PictureLossIndication:
		d.countKeyFrameRequest(p.MediaSSRC)
	case *rtcp.FullIntraRequest:
		for _, f := range p.FIR {
			d.keyFrame(f.SSRC, arrival)
		}
	case *rtcp.TransportLayerNack:
		d.delivery.noteLoss(arrival)
		d.resend(p, arrival)
	case *rtcp.ExtendedReport:
		d.referenceTime(p, arrival)
	case *rtcp.TransportLayerCC:
		d.congestion(p, arrival)
		if d.pacing.rate.Load() != 0 { // a paced packet's send time says nothing about its place in the history
			d.delivery.noteLoss(arrival)
		}
		d.delivery.confirm(p, d.bandwidth.estimator, arrival)
	}
}
