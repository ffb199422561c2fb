package mediaclient

import (
	"io"

	"github.com/pion/interceptor"
	"github.com/pion/interceptor/pkg/nack"
	"github.com/pion/interceptor/pkg/report"
	"github.com/pion/interceptor/pkg/twcc"
	"github.com/pion/logging"
	"github.com/pion/sdp/v3"
	"github.com/pion/webrtc/v4"
)

func registerCodecs(m *webrtc.MediaEngine, video []string) error {
	if video == nil {
		video = []string{"VP8", "H264"}
	}
	opus := webrtc.RTPCodecParameters{
		MimeType: webrtc.MimeTypeOpus, ClockRate: 48000, Channels: 2, SDPFmtpLine: "minptime=10;useinbandfec=1",
		PayloadType: 111,
	}
	if err := m.RegisterCodec(opus, webrtc.RTPCodecTypeAudio); err != nil {
		return err
	}
	feedback := []webrtc.RTCPFeedback{{Type: "ccm", Parameter: "fir"}, {Type: "nack"}, {Type: "nack", Parameter: "pli"}}
	parameters := map[string]string{
		"H264": "level-asymmetry-allowed=1;packetization-mode=1;profile-level-id=42e01f", "VP9": "profile-id=0",
	}
	for i, name := range video {
		pt := webrtc.PayloadType(96 + 2*i)
		media := webrtc.RTPCodecCapability{MimeType: "video/" + name, ClockRate: 90000, SDPFmtpLine: parameters[name], RTCPFeedback: feedback}
		if err := m.RegisterCodec(webrtc.RTPCodecParameters{RTPCodecCapability: media, PayloadType: pt}, webrtc.RTPCodecTypeVideo); err != nil {
			return err
		}
		rtx := webrtc.RTPCodecCapability{MimeType: webrtc.MimeTypeRTX, ClockRate: 90000, SDPFmtpLine: "apt=" + itoa(int(pt))}
		if err := m.RegisterCodec(webrtc.RTPCodecParameters{RTPCodecCapability: rtx, PayloadType: pt + 1}, webrtc.RTPCodecTypeVideo); err != nil {
			return err
		}
	}
	return m.RegisterHeaderExtension(webrtc.RTPHeaderExtensionCapability{URI: "urn:ietf:params:rtp-hdrext:ssrc-audio-level"}, webrtc.RTPCodecTypeAudio)
}

func newInterceptors(m *webrtc.MediaEngine, o Options) (*interceptor.Registry, error) {
	r := &interceptor.Registry{}
	if o.Silent {
		if o.CongestionFeedback { // first, so that a retransmission gets a new transport-wide number
			if err := offerCongestionFeedback(m, r); err != nil {
				return nil, err
			}
		}
		return r, addSenders(m, r)
	}
	// The TWCC sender would print an error when its timer fires while the connection closes.
	quiet := twcc.WithLoggerFactory(&logging.DefaultLoggerFactory{Writer: io.Discard})
	if err := webrtc.RegisterDefaultInterceptorsWithOptions(m, r, webrtc.WithTWCCOptions(quiet)); err != nil {
		return nil, err
	}
	if err := webrtc.ConfigureTWCCHeaderExtensionSender(m, r); err != nil {
		return nil, err
	}
	return r, nil
}

func offerCongestionFeedback(m *webrtc.MediaEngine, r *interceptor.Registry) error {
	m.RegisterFeedback(webrtc.RTCPFeedback{Type: webrtc.TypeRTCPFBGoogREMB}, webrtc.RTPCodecTypeVideo)
	for _, kind := range []webrtc.RTPCodecType{webrtc.RTPCodecTypeAudio, webrtc.RTPCodecTypeVideo} {
		m.RegisterFeedback(webrtc.RTCPFeedback{Type: webrtc.TypeRTCPFBTransportCC}, kind)
		if err := m.RegisterHeaderExtension(webrtc.RTPHeaderExtensionCapability{URI: sdp.ABSSendTimeURI}, kind); err != nil {
			return err
		}
	}
	return webrtc.ConfigureTWCCHeaderExtensionSender(m, r)
}

// addSenders adds what a publisher needs: sender reports and retransmissions.
func addSenders(m *webrtc.MediaEngine, r *interceptor.Registry) error {
	reports, err := report.NewSenderInterceptor()
	if err != nil {
		return err
	}
	repeats, err := nack.NewResponderInterceptor()
	if err != nil {
		return err
	}
	r.Add(&repairedRID{})
	r.Add(reports)
	r.Add(repeats)
	return webrtc.ConfigureSimulcastExtensionHeaders(m)
}
