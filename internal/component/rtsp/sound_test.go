package rtsp

import (
	"strings"
	"testing"

	"github.com/bluenviron/gortsplib/v5/pkg/description"
	"github.com/bluenviron/gortsplib/v5/pkg/sdpunmarshaler"
	"github.com/pion/rtp"
)

const cameraSDP = "v=0\r\no=- 0 0 IN IP4 127.0.0.1\r\ns=x\r\nc=IN IP4 0.0.0.0\r\nt=0 0\r\nm=video 0 RTP/AVP 96\r\na=rtpmap:96 H264/90000\r\n" +
	"a=fmtp:96 packetization-mode=1;sprop-parameter-sets=Z2QADKw7ULBLQgAAAwACAAADAD0I,aO48gA==\r\na=control:trackID=0\r\n" +
	"m=audio 0 RTP/AVP 97\r\na=control:trackID=1\r\na=rtpmap:97 "

const aacFormat = "mpeg4-generic/8000/1\r\na=fmtp:97 mode=AAC-hbr;config=1588;indexlength=3;indexdeltalength=3;sizelength="

// describe parses an SDP as the RTSP client does.
func describe(text string) (*description.Session, error) {
	parsed, err := sdpunmarshaler.Unmarshal([]byte(text))
	if err != nil {
		return nil, err
	}
	var session description.Session
	return &session, session.Unmarshal2(parsed)
}

func TestAbsurdAudioIsLeftOut(t *testing.T) {
	for format, cause := range map[string]string{
		"PCMA/11025/2000000000": "2000000000 channels",
		"PCMU/2000000000":       "2000000000 Hz",
		"PCMA/1":                "1 Hz",
		"multiopus/48000/6":     "6 channels",
		aacFormat + "64":        "more than 32 bits",
	} {
		session, err := describe(cameraSDP + format + "\r\n")
		if err != nil {
			t.Fatal(err)
		}
		if media, _, _, err := findSound(session); media != nil || err == nil || !strings.Contains(err.Error(), cause) {
			t.Errorf("%s: %v", format, err)
		}
	}
}

// FuzzCameraSDP parses a description, and converts a payload in the audio format that it names.
func FuzzCameraSDP(f *testing.F) {
	for _, format := range []string{"PCMA/11025/2", "PCMA/11025/2000000000", "opus/48000/2", aacFormat + "13", aacFormat + "64"} {
		f.Add(cameraSDP+format+"\r\n", []byte("\x00\x10\x00\x20\x01\x18\x20\x07"))
	}
	f.Fuzz(func(t *testing.T, text string, payload []byte) {
		session, err := describe(text)
		if err != nil {
			return
		}
		base, _ := parse("rtsp://cam/x")
		for _, m := range session.Medias {
			_, _ = m.URL(base.uri)
		}
		media, form, convert, _ := findSound(session)
		if media == nil {
			return
		}
		if rate := form.ClockRate(); rate < 4000 || rate > 192000 {
			t.Fatalf("takes %d Hz", rate)
		}
		for n := range uint16(3) {
			_ = convert(&rtp.Packet{Header: rtp.Header{SequenceNumber: n, Marker: n != 1}, Payload: payload}, func([]byte, uint32) error { return nil })
		}
	})
}
