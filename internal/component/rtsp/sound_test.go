package rtsp

import (
	"context"
	"strings"
	"testing"

	"github.com/pion/rtp"

	"github.com/fjord-media/fjord/internal/component/media/ingest"
)

const cameraSDP = "v=0\r\no=- 0 0 IN IP4 127.0.0.1\r\ns=x\r\nc=IN IP4 0.0.0.0\r\nt=0 0\r\nm=video 0 RTP/AVP 96\r\na=rtpmap:96 H264/90000\r\n" +
	"a=fmtp:96 packetization-mode=1;sprop-parameter-sets=Z2QADKw7ULBLQgAAAwACAAADAD0I,aO48gA==\r\na=control:trackID=0\r\n" +
	"m=audio 0 RTP/AVP 97\r\na=control:trackID=1\r\na=rtpmap:97 "

const aacFormat = "mpeg4-generic/8000/1\r\na=fmtp:97 mode=AAC-hbr;config=1588;indexlength=3;indexdeltalength=3;sizelength="

// chooseAudio is the audio of a description on a server without ffmpeg.
func chooseAudio(text string) (*audioTrack, error) {
	a := &audioTrack{session: &session{camera: &camera{}, offer: readOffer(text)}}
	return a, a.choose(context.Background())
}

func TestAbsurdAudioIsLeftOut(t *testing.T) {
	for format, cause := range map[string]string{
		"PCMA/11025/2000000000": "2000000000 channels",
		"PCMU/2000000000":       "2000000000 Hz",
		"PCMA/1":                "1 Hz",
		"multiopus/48000/6":     "6 channels",
		aacFormat + "64":        "more than 32 bits",
	} {
		if a, err := chooseAudio(cameraSDP + format + "\r\n"); a.media != nil || err == nil || !strings.Contains(err.Error(), cause) {
			t.Errorf("%s: %v", format, err)
		}
	}
}

// FuzzCameraSDP parses a description, and converts a payload in each format that it names.
func FuzzCameraSDP(f *testing.F) {
	for _, format := range []string{"PCMA/11025/2", "PCMA/11025/2000000000", "opus/48000/2", aacFormat + "13", aacFormat + "64",
		"L24/48000/2", "G726-32/8000", "H265/90000", "MP4V-ES/90000", "MP4A-LATM/24000/2\r\na=fmtp:97 cpresent=0;config=400026203fc0"} {
		f.Add(cameraSDP+format+"\r\n", []byte("\x00\x10\x00\x20\x01\x18\x20\x07"))
	}
	f.Fuzz(func(t *testing.T, text string, payload []byte) {
		base, _ := parse("rtsp://cam/x")
		for _, track := range readOffer(text).tracks {
			if track.err != nil {
				continue
			}
			_, _ = track.media.URL(base.uri)
			form := track.media.Formats[0]
			convert, _ := newConverter(form)
			stream, codec := newAudioStream(form), newVideoCodec(form)
			if convert == nil && stream == nil && codec == nil {
				continue
			}
			if rate := form.ClockRate(); rate < 4000 || rate > 192000 {
				t.Fatalf("takes %d Hz", rate)
			}
			for n := range uint16(3) {
				p := &rtp.Packet{SequenceNumber: n, Marker: n != 1, Payload: payload}
				if convert != nil {
					_ = convert(p, func([]byte, uint32) error { return nil })
				}
				if stream != nil {
					_, _ = stream.unpack(p)
				}
				if codec != nil {
					_ = codec.push(p, func(ingest.Frame) {})
				}
			}
		}
	})
}
