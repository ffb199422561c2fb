package rtsp

import (
	"bytes"
	"io"
	"net"
	"net/url"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/bluenviron/gortsplib/v5/pkg/base"
	"github.com/bluenviron/gortsplib/v5/pkg/format"
	"github.com/pion/rtp"

	"github.com/fjord-media/fjord/internal/component/media/ingest"
)

// TestDigestExample uses the SHA-256 example of RFC 7616 §3.9.1.
func TestDigestExample(t *testing.T) {
	c := readChallenge("Digest", `realm="http-auth@example.org", qop="auth, auth-int", algorithm=SHA-256, nonce="7ypf/xlj9XXwfDPEoM4URrv/xwf94BcCAzFZH4GiTo0v"`)
	got := c.answer("Mufasa", "Circle of Life", "GET", "/dir/index.html", 1, "f2/wE4q74E6zIJEtWaHKaf5wv/H5QzzpXusqGemxURZJ")
	if !strings.Contains(got, `response="753927fa0e85d155564e2e272a28d1802ca10daf4496794697cf8db5856cb6c1"`) {
		t.Error(got)
	}
}

// recorded is a connection that has received data.
type recorded struct {
	net.Conn
	data io.Reader
}

func (r recorded) Read(b []byte) (int, error)     { return r.data.Read(b) }
func (recorded) Write(b []byte) (int, error)      { return len(b), nil }
func (recorded) SetWriteDeadline(time.Time) error { return nil }

func FuzzControl(f *testing.F) {
	f.Add([]byte("x$\x00\x00\x01aRTSP/1.0 200 OK\nCSeq: 1\nContent-Length: 2\n\nabGET_PARAMETER * RTSP/1.0\r\nCSeq: 1\r\n\r\n"), true)
	f.Fuzz(func(t *testing.T, data []byte, playing bool) {
		var started atomic.Bool
		started.Store(playing)
		if n, _ := io.Copy(io.Discard, newControl(recorded{data: bytes.NewReader(data)}, &started)); n > int64(5*len(data)) {
			t.Errorf("%d bytes become %d", len(data), n)
		}
	})
}

func FuzzHeaders(f *testing.F) {
	f.Add(`Basic realm="a", Digest realm="a\"", nonce=1, qop="auth", algorithm=MD5-sess`)
	f.Add("RTP/AVP;server_port=1;source=10.0.0.1;timeout=3")
	f.Fuzz(func(t *testing.T, value string) {
		r := &base.Response{Header: base.Header{"Transport": {value}, "Session": {value}, "Content-Base": {value}}}
		repairTransport(r, "RTP/AVP/TCP;unicast;interleaved=0-1")
		repairSession(r)
		repairDescription(r, offer{})
		l, request := newLogin(url.UserPassword("a\r\n", "b")), &base.Request{URL: &base.URL{}, Header: base.Header{}}
		l.challenge([]string{value})
		l.sign(request)
		if header := strings.Join(request.Header["Authorization"], ""); strings.ContainsAny(header, "\r\n") {
			t.Errorf("%q", header)
		}
	})
}

// FuzzFrames reads packets of a length byte, a byte of flags and a payload.
func FuzzFrames(f *testing.F) {
	f.Add([]byte("\x04\x00\x62\x01\x93\x80\x04\x01\x62\x01\x53\x01\x05\x03\x06\x06\x01\xc4\x80\x02\x03\x41\x9e"))
	f.Fuzz(func(_ *testing.T, data []byte) {
		for _, form := range []format.Format{&format.H264{}, &format.H265{}, &format.MJPEG{}, &format.MPEG4Video{}} {
			codec := newVideoCodec(form)
			var h rtp.Header
			for rest := data; len(rest) >= 2; {
				size, flags := min(int(rest[0]), len(rest)-2), rest[1]
				h.Marker, h.Timestamp, h.SequenceNumber = flags&1 != 0, h.Timestamp+uint32(flags&2), h.SequenceNumber+1
				_ = codec.push(&rtp.Packet{Header: h, Payload: rest[2 : 2+size]}, func(ingest.Frame) {})
				rest = rest[2+size:]
			}
		}
	})
}
