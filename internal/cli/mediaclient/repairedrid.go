package mediaclient

import (
	"errors"

	"github.com/pion/interceptor"
	"github.com/pion/rtp"
	"github.com/pion/sdp/v3"
)

// repairedRID labels the retransmissions of a simulcast layer as browsers do (RFC 8852 §3.2). Pion leaves
// the layer's own rid on them, so a server may take them for the layer itself.
type repairedRID struct{ interceptor.NoOp }

// NewInterceptor implements interceptor.Factory.
func (r *repairedRID) NewInterceptor(string) (interceptor.Interceptor, error) { return r, nil }

// BindLocalStream implements interceptor.Interceptor.
func (*repairedRID) BindLocalStream(info *interceptor.StreamInfo, next interceptor.RTPWriter) interceptor.RTPWriter {
	ids := map[string]uint8{}
	for _, e := range info.RTPHeaderExtensions {
		ids[e.URI] = uint8(e.ID)
	}
	rid, repaired := ids[sdp.SDESRTPStreamIDURI], ids[sdp.SDESRepairRTPStreamIDURI]
	return interceptor.RTPWriterFunc(func(h *rtp.Header, payload []byte, a interceptor.Attributes) (int, error) {
		if h.SSRC != info.SSRCRetransmission {
			return next.Write(h, payload, a)
		}
		own := h.Clone() // concurrent retransmissions share h
		if name := own.GetExtension(rid); name != nil && repaired != 0 {
			if err := errors.Join(own.SetExtension(repaired, name), own.DelExtension(rid)); err != nil {
				return 0, err
			}
		}
		return next.Write(&own, payload, a)
	})
}
