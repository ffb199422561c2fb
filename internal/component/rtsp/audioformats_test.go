package rtsp

import (
	"slices"
	"strings"
	"testing"

	"github.com/pion/rtp"

	"github.com/fjord-media/fjord/internal/testkit"
	mock "github.com/fjord-media/fjord/internal/testkit/camera"
)

// TestAudioThatFFmpegEncodesButCannotSend has a camera model packetize ffmpeg's frames.
func TestAudioThatFFmpegEncodesButCannotSend(t *testing.T) {
	t.Parallel()
	run, done := together(t)
	defer done()
	chunks := func(size int, header string) func([]byte) [][]byte {
		return func(stream []byte) (payloads [][]byte) {
			for frame := range slices.Chunk(stream, size) {
				payloads = append(payloads, append([]byte(header), frame...))
			}
			return payloads
		}
	}
	for name, c := range map[string]struct {
		encoding, rtpmap string
		ticks            int // of each packet
		split            func([]byte) [][]byte
		transcoded       bool
	}{
		"L8":   {"-ar 8000 -f u8", "L8/8000", 320, chunks(320, ""), false},
		"AC-3": {"-ar 32000 -b:a 64k -f ac3", "ac3/32000/1", 1536, chunks(384, "\x00\x01"), true},
		// No free encoder writes the SBR data, which a stream that declares it may omit.
		"HE-AAC": {
			"-ar 24000 -c:a aac -f adts",
			"mpeg4-generic/48000/1\r\na=fmtp:97 mode=AAC-hbr;config=2b098800;sizelength=13;indexlength=3;indexdeltalength=3", 2048, aacPayloads, true,
		},
	} {
		run(name, func(t *testing.T) {
			payloads := c.split(testkit.EncodeClip(t, strings.Fields("-f lavfi -i sine=700:d=4.8 "+c.encoding+" -")...))
			l := watch(t, withFFmpeg(1), modelWithAudio(t, c.rtpmap, c.ticks, payloads).Serve(t), nil)
			l.hears()
			l.healthy(c.transcoded)
		})
	}
}

// aacPayloads converts ADTS frames to the mode AAC-hbr (RFC 3640 §3.3.6).
func aacPayloads(adts []byte) (payloads [][]byte) {
	for len(adts) > 0 {
		size := int(adts[3]&3)<<11 | int(adts[4])<<3 | int(adts[5])>>5
		unit := adts[7:size]
		payloads, adts = append(payloads, append([]byte{0, 16, byte(len(unit) >> 5), byte(len(unit) << 3)}, unit...)), adts[size:]
	}
	return payloads
}

// modelWithAudio sends one audio packet with each video frame.
func modelWithAudio(t *testing.T, rtpmap string, ticks int, payloads [][]byte) *mock.Model {
	return &mock.Model{
		Frames: encode(t, ""), Only: "TCP", SDP: "m=audio 0 RTP/AVP 97\r\na=rtpmap:97 " + rtpmap + "\r\na=control:audio\r\n",
		Packets: func(c *mock.Connection, n int, packets []*rtp.Packet) []*rtp.Packet {
			c.Send(2, &rtp.Packet{
				Version: 2, PayloadType: 97, Marker: true, SequenceNumber: uint16(n), Timestamp: uint32(n * ticks),
				Payload: payloads[n%len(payloads)],
			})
			return packets
		},
	}
}
