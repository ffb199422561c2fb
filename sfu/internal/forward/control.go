package forward

import "github.com/pion/rtcp"

// RTCP handles a compound packet of the client, on its media goroutine.
func (l *Link) RTCP(packet []byte, arrival int64) {
	list, err := rtcp.Unmarshal(packet)
	if err != nil {
		return
	}
	for _, p := range list {
		switch p := p.(type) {
		case *rtcp.SenderReport:
			l.up.senderReport(p, arrival)
			l.down.received(p.Reports, arrival)
		case *rtcp.ReceiverReport:
			l.down.received(p.Reports, arrival)
		case *rtcp.PictureLossIndication:
			l.down.keyFrame(p.MediaSSRC, arrival)
		case *rtcp.FullIntraRequest:
			for _, f := range p.FIR {
				l.down.keyFrame(f.SSRC, arrival)
			}
		case *rtcp.TransportLayerNack:
			l.down.resend(p, arrival)
		case *rtcp.ExtendedReport:
			l.down.referenceTime(p, arrival)
		case *rtcp.TransportLayerCC:
			l.down.congestion(p, arrival)
		}
	}
}
