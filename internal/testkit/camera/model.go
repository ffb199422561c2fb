package camera

import (
	"bufio"
	"cmp"
	"context"
	"crypto/tls"
	"encoding/binary"
	"fmt"
	"io"
	"net"
	"net/textproto"
	"regexp"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/pion/rtp"

	"github.com/fjord-media/fjord/internal/base/run"
)

// FrameRate is that of a Model.
const FrameRate = 25

// Model is a scripted camera, for faults that a correct server cannot have. It sends Frames in
// a loop, over TCP or UDP.
type Model struct {
	Frames  [][][]byte // H264 access units
	Payload int        // the largest RTP payload; default 1400
	Only    string     // "TCP" or "UDP": the one transport that it accepts
	SDP     string     // appended to the description
	TLS     *tls.Config

	// Respond may change the text of a response, or close the connection by returning "".
	Respond func(r Request, response string) string
	// Packets may change the packets of frame n. They have their sequence numbers.
	Packets func(c *Connection, n int, packets []*rtp.Packet) []*rtp.Packet

	Plays   atomic.Int32 // PLAY requests that it has accepted
	Answers atomic.Int32 // responses with status 200 to its own requests
}

// Request is an RTSP request to a Model.
type Request struct {
	Method, URI string
	Header      textproto.MIMEHeader
}

// Connection is a client's connection to a Model.
type Connection struct {
	net.Conn
	UDP net.Conn // for video; nil over TCP
}

// Serve returns the URL of a camera that runs until the test ends.
func (m *Model) Serve(t testing.TB) string {
	t.Helper()
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	scheme := "rtsp"
	if m.TLS != nil {
		scheme, listener = "rtsps", tls.NewListener(listener, m.TLS)
	}
	group := run.NewGroup(context.Background(), "camera", nil)
	t.Cleanup(func() {
		_ = listener.Close()
		_ = group.StopAndWait(context.Background())
	})
	group.Go("accept", func(context.Context) error {
		for {
			conn, err := listener.Accept()
			if err != nil {
				return nil
			}
			if !group.Go("converse", func(ctx context.Context) error { return m.converse(ctx, group, &Connection{Conn: conn}) }) {
				_ = conn.Close()
			}
		}
	})
	return fmt.Sprintf("%s://%s/camera", scheme, listener.Addr())
}

func (m *Model) converse(ctx context.Context, group *run.Group, c *Connection) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	context.AfterFunc(ctx, func() { _ = c.Close() })
	for in := textproto.NewReader(bufio.NewReader(c)); ; {
		line, err := in.ReadLine()
		if err != nil {
			return err
		}
		header, err := in.ReadMIMEHeader()
		words := strings.Fields(line)
		if err != nil || len(words) < 3 {
			return err
		}
		if words[0] == "RTSP/1.0" {
			if words[1] == "200" {
				m.Answers.Add(1)
			}
			continue
		}
		r := Request{words[0], words[1], header}
		response := m.response(ctx, c, r)
		if m.Respond != nil {
			response = m.Respond(r, response)
		}
		if _, err := io.WriteString(c, response); err != nil || response == "" {
			return err
		}
		if r.Method == "PLAY" && strings.Contains(response, "200 OK") {
			m.Plays.Add(1)
			group.Go("play", func(context.Context) error { return m.play(ctx, c) })
		}
	}
}

// Status is a response without a body.
func (r Request) Status(status string, headers ...string) string {
	return strings.Join(append([]string{"RTSP/1.0 " + status, "CSeq: " + r.Header.Get("CSeq")}, headers...), "\r\n") + "\r\n\r\n"
}

var clientPort = regexp.MustCompile(`client_port=(\d+)`)

func (m *Model) response(ctx context.Context, c *Connection, r Request) string {
	transport := r.Header.Get("Transport")
	port := clientPort.FindStringSubmatch(transport)
	switch {
	case r.Method == "DESCRIBE":
		sdp := "v=0\r\no=- 1 1 IN IP4 127.0.0.1\r\ns=camera\r\nt=0 0\r\nm=video 0 RTP/AVP 96\r\na=rtpmap:96 H264/90000\r\na=control:video\r\n" + m.SDP
		return r.Status("200 OK", "Content-Type: application/sdp", "Content-Length: "+strconv.Itoa(len(sdp))) + sdp
	case r.Method != "SETUP":
		return r.Status("200 OK")
	case m.Only == "UDP" && port == nil, m.Only == "TCP" && port != nil:
		return r.Status("461 Unsupported Transport")
	case port != nil && strings.HasSuffix(r.URI, "/video"):
		udp, err := net.Dial("udp", "127.0.0.1:"+port[1])
		if err != nil {
			return r.Status("500 Internal Server Error")
		}
		context.AfterFunc(ctx, func() { _ = udp.Close() })
		c.UDP = udp
	}
	return r.Status("200 OK", "Session: 4711;timeout=60", "Transport: "+transport)
}

func (m *Model) play(ctx context.Context, c *Connection) error {
	ticker := time.NewTicker(time.Second / FrameRate)
	defer ticker.Stop()
	sequence := uint16(65500)
	for n := 0; len(m.Frames) > 0; n++ {
		select {
		case <-ctx.Done():
			return nil
		case <-ticker.C:
		}
		var packets []*rtp.Packet
		for _, payload := range fragment(m.Frames[n%len(m.Frames)], cmp.Or(m.Payload, 1400)) {
			sequence++
			packets = append(packets, &rtp.Packet{
				Version: 2, PayloadType: 96, SequenceNumber: sequence, Timestamp: uint32(n*90000/FrameRate - 45000), SSRC: 1, Payload: payload,
			})
		}
		packets[len(packets)-1].Marker = true
		if m.Packets != nil {
			packets = m.Packets(c, n, packets)
		}
		for _, p := range packets {
			c.Send(0, p)
		}
	}
	return nil
}

// Send sends a packet on an interleaved channel, or to the video port. Like a camera, it ignores errors.
func (c *Connection) Send(channel byte, p *rtp.Packet) {
	data, _ := p.Marshal()
	if c.UDP != nil {
		_, _ = c.UDP.Write(data)
		return
	}
	_, _ = c.Write(append(binary.BigEndian.AppendUint16([]byte{'$', channel}, uint16(len(data))), data...))
}

// fragment makes single NAL unit packets and FU-As (RFC 6184).
func fragment(unit [][]byte, size int) (payloads [][]byte) {
	for _, nal := range unit {
		if len(nal) <= size {
			payloads = append(payloads, nal)
			continue
		}
		for rest, flags := nal[1:], byte(0x80); len(rest) > 0; flags = 0 {
			n := min(len(rest), size-2)
			if n == len(rest) {
				flags |= 0x40
			}
			payloads, rest = append(payloads, append([]byte{nal[0]&0xe0 | 28, nal[0]&0x1f | flags}, rest[:n]...)), rest[n:]
		}
	}
	return payloads
}
