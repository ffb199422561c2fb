//go:build e2e

package components

import (
	"bufio"
	"fmt"
	"math/rand/v2"
	"net"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"
)

// damaged changes a few bytes of a text, cuts some off or repeats some.
func damaged(random *rand.Rand, text string) []byte {
	b := []byte(text)
	for range random.IntN(4) {
		switch at := random.IntN(len(b)); random.IntN(4) {
		case 0:
			b[at] = byte(random.IntN(256))
		case 1:
			b = append(b[:at:at], b[min(len(b), at+1+random.IntN(20)):]...)
		case 2:
			b = append(b[:at:at], append([]byte(strings.Repeat("9", random.IntN(20))), b[at:]...)...)
		}
		if len(b) == 0 {
			return []byte{'\n'}
		}
	}
	return b
}

// What a camera and a provider answer. %s is what the request asks to repeat.
const (
	rtspAnswer = "RTSP/1.0 200 OK\r\nCSeq: %s\r\nPublic: DESCRIBE, SETUP, PLAY\r\nContent-Base: rtsp://127.0.0.1/x/\r\nContent-Type: application/sdp\r\n" +
		"Session: 12345678;timeout=60\r\nTransport: RTP/AVP/TCP;unicast;interleaved=0-1\r\nContent-Length: 176\r\n\r\n" +
		"v=0\r\no=- 0 0 IN IP4 127.0.0.1\r\ns=x\r\nc=IN IP4 0.0.0.0\r\nt=0 0\r\nm=video 0 RTP/AVP 96\r\na=rtpmap:96 H264/90000\r\n" +
		"a=fmtp:96 packetization-mode=1; profile-level-id=42C01E\r\na=control:trackID=0\r\n$\x00\x00\x10\x80\x60\x00\x01\x00\x00\x00\x01\x00\x00\x00\x01\x65\x88\x84\x00"
	sipAnswer = "SIP/2.0 401 Unauthorized\r\n%s\r\nWWW-Authenticate: Digest realm=\"x\", nonce=\"1\", algorithm=MD5, qop=\"auth\"\r\nContent-Length: 0\r\n\r\n"
)

// TestGarbage: cameras and providers that talk nonsense end no more than their components.
func TestGarbage(t *testing.T) {
	t.Parallel()
	n := startPhones(t)
	n.Stop(t)
	n.env["FJ_COMPONENTS_USED"] = "sip rtsp"
	n.restart()
	var said atomic.Int64
	camera, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer camera.Close()
	go func() {
		for seed := uint64(0); ; seed++ {
			conn, err := camera.Accept()
			if err != nil {
				return
			}
			go func() {
				defer conn.Close()
				random, lines := rand.New(rand.NewPCG(seed, 1)), bufio.NewScanner(conn)
				number := ""
				for lines.Scan() {
					if value, ok := strings.CutPrefix(lines.Text(), "CSeq: "); ok {
						number = value
					}
					if lines.Text() == "" {
						said.Add(1)
						_, _ = conn.Write(damaged(random, fmt.Sprintf(rtspAnswer, number)))
					}
				}
			}()
		}
	}()
	registrarSocket, err := net.ListenPacket("udp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer registrarSocket.Close()
	go func() {
		random, buffer := rand.New(rand.NewPCG(7, 7)), make([]byte, 4096)
		for {
			size, from, err := registrarSocket.ReadFrom(buffer)
			if err != nil {
				return
			}
			var repeated []string
			for line := range strings.SplitSeq(string(buffer[:size]), "\r\n") {
				for _, name := range []string{"Via", "From", "To", "Call-ID", "CSeq"} {
					if strings.HasPrefix(line, name+":") {
						repeated = append(repeated, line)
					}
				}
			}
			for range 50 {
				said.Add(1)
				_, _ = registrarSocket.WriteTo(damaged(random, fmt.Sprintf(sipAnswer, strings.Join(repeated, "\r\n"))), from)
			}
		}
	}()
	room := n.room("babel")
	for range 30 {
		n.add(room, "rtsp", map[string]any{"sourceUri": "rtsp://" + camera.Addr().String() + "/x", "reconnectDelay": 0})
	}
	for end := time.Now().Add(4 * time.Second); time.Now().Before(end); time.Sleep(50 * time.Millisecond) {
		n.add(room, "sip", registrar(registrarSocket.LocalAddr().String(), "x"))
	}
	t.Logf("%d messages", said.Load())
	if said.Load() < 500 || !n.Up() {
		t.Errorf("up: %v", n.Up())
	}
	n.do(http.MethodDelete, "/room/"+room, "", http.StatusNoContent)
}
