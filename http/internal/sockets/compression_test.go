package sockets

import (
	"bytes"
	"compress/flate"
	"context"
	"io"
	"math/rand/v2"
	"net"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/coder/websocket"

	"github.com/fjord-media/fjord/http/internal/access"
	"github.com/fjord-media/fjord/http/token"
	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/testkit/wait"
	pb "github.com/fjord-media/fjord/proto"
)

// echoSession returns each media event to its client.
type echoSession struct{ sink room.PeerSink }

func (e echoSession) Receive(event []byte) { e.sink.Send(event) }
func (echoSession) Gone(error)             {}

// countedConn counts the bytes of both directions.
type countedConn struct {
	net.Conn
	bytes *atomic.Int64
}

func (c countedConn) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	c.bytes.Add(int64(n))
	return n, err
}

func (c countedConn) Write(b []byte) (int, error) {
	c.bytes.Add(int64(len(b)))
	return c.Conn.Write(b)
}

// compressingPeer is a client that offers compression.
type compressingPeer struct {
	*websocket.Conn
	t          *testing.T
	token      string
	extensions string
	wire       atomic.Int64
}

// echoPeers lets every peer of a signer join an echoSession.
func echoPeers(t *testing.T) func(*Sockets) {
	t.Helper()
	signer, err := token.New("secret")
	if err != nil {
		t.Fatal(err)
	}
	return func(s *Sockets) {
		s.Tokens = signer
		s.Join = func(_ context.Context, _ room.ID, _ string, sink room.PeerSink) (room.PeerSession, error) {
			return echoSession{sink}, nil
		}
	}
}

// dialCompressing connects through a reverse proxy.
func dialCompressing(t *testing.T, userAgent string) *compressingPeer {
	t.Helper()
	sockets, address := startSockets(t, echoPeers(t))
	target, err := url.Parse(address)
	if err != nil {
		t.Fatal(err)
	}
	proxy := httptest.NewServer(httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: target.Host}))
	t.Cleanup(proxy.Close)
	conn, err := new(net.Dialer).DialContext(t.Context(), "tcp", proxy.Listener.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	return upgradeCompressing(t, sockets, conn, userAgent)
}

func upgradeCompressing(t *testing.T, sockets *Sockets, conn net.Conn, userAgent string) *compressingPeer {
	t.Helper()
	p := &compressingPeer{t: t, token: sockets.Tokens.Sign(token.Claims{Room: "r", Peer: "p"}, time.Now())}
	ws, response, err := websocket.Dial(t.Context(), "ws://127.0.0.1/socket/peer/websocket", &websocket.DialOptions{
		CompressionMode: websocket.CompressionContextTakeover, CompressionThreshold: 1, HTTPHeader: http.Header{"User-Agent": {userAgent}},
		HTTPClient: &http.Client{Transport: &http.Transport{DialContext: func(context.Context, string, string) (net.Conn, error) {
			return countedConn{conn, &p.wire}, nil
		}}},
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = ws.CloseNow() })
	ws.SetReadLimit(2 * maxPeerMessage)
	p.Conn, p.extensions = ws, response.Header.Get("Sec-Websocket-Extensions")
	return p
}

func (p *compressingPeer) exchange(message []byte) []byte {
	p.t.Helper()
	ctx, cancel := context.WithTimeout(p.t.Context(), wait.Timeout)
	defer cancel()
	if err := p.Write(ctx, websocket.MessageBinary, message); err != nil {
		p.t.Fatal(err)
	}
	_, reply, err := p.Read(ctx)
	if err != nil {
		p.t.Fatal(err)
	}
	return reply
}

func (p *compressingPeer) authenticate() {
	p.exchange(encodePeer(&pb.PeerMessage{Content: &pb.PeerMessage_AuthRequest_{AuthRequest: &pb.PeerMessage_AuthRequest{Token: p.token}}}))
}

func TestPeerCompression(t *testing.T) {
	const webKit = "Mozilla/5.0 AppleWebKit/605.1.15 (KHTML, like Gecko) "
	for userAgent, compressed := range map[string]bool{
		webKit + "Chrome/140.0.0.0 Safari/537.36":  true,
		"Mozilla/5.0 Gecko/20100101 Firefox/140.0": true,
		"okhttp/4.12.0":                          true,
		webKit + "Version/15.1 Safari/605.1.15":  false,
		webKit + "CriOS/140.0 Mobile/15E148":     false,
		"App/1 CFNetwork/1410.0.3 Darwin/22.6.0": false,
	} {
		p := dialCompressing(t, userAgent)
		p.authenticate()
		total := 0
		for _, lines := range []int{1, 20_000, 2, 100, 20_000} {
			message := payloadOf(mediaEventFrame([]byte(strings.Repeat("a=rtcp-fb:96 transport-cc\r\n", lines))))
			if total += 2 * len(message); !bytes.Equal(p.exchange(message), message) {
				t.Fatalf("%s: a message of %d lines has changed", userAgent, lines)
			}
		}
		if wire := int(p.wire.Load()); (wire < total/20) != compressed || strings.Count(p.extensions, "no_context_takeover") == 2 != compressed {
			t.Errorf("%s: %d bytes on the wire for %d, extensions %q", userAgent, wire, total, p.extensions)
		}
	}
}

// The limits of a message hold for its inflated size, before and after authentication.
func TestCompressionBomb(t *testing.T) {
	for size, authenticated := range map[int]bool{2 * maxFirstMessage: false, maxPeerMessage + 2: true, 8 * maxPeerMessage: true} {
		p := dialCompressing(t, "")
		if authenticated {
			p.authenticate()
		}
		_ = p.Write(t.Context(), websocket.MessageBinary, make([]byte, size)) // the server may close first
		if code, _ := closeOf(t, p.Conn); code != int(websocket.StatusMessageTooBig) {
			t.Errorf("%d bytes: closed with %d", size, code)
		}
	}
}

// Empty deflate blocks inflate to nothing, so only their own size can end the message.
func TestEndlessCompressedMessage(t *testing.T) {
	_, address := startSockets(t, func(*Sockets) {})
	target, _ := url.Parse(address)
	conn, err := net.Dial("tcp", target.Host)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = conn.Close() }()
	_, _ = io.WriteString(conn, "GET /socket/peer/websocket HTTP/1.1\r\nHost: x\r\nUpgrade: websocket\r\nConnection: Upgrade\r\nSec-WebSocket-Version: 13\r\n"+
		"Sec-WebSocket-Key: AAAAAAAAAAAAAAAAAAAAAA==\r\nSec-WebSocket-Extensions: permessage-deflate\r\n\r\n")
	if response, _ := io.ReadAll(io.LimitReader(conn, 12)); string(response) != "HTTP/1.1 101" {
		t.Fatalf("response %q", response)
	}
	_, _ = conn.Write([]byte{0xc2, 0xff, 0, 0, 1, 0, 0, 0, 0, 0, 0, 0, 0, 0}) // a compressed frame of 1 TiB
	blocks := bytes.Repeat([]byte{0, 0, 0, 0xff, 0xff}, 1<<16)
	for range 200 { // 64 MB, more than the kernel buffers
		if _, err := conn.Write(blocks); err != nil {
			return
		}
	}
	t.Error("the server goes on reading")
}

// oneConn accepts one connection.
type oneConn struct {
	net.Listener
	conn net.Conn
}

func (l *oneConn) Close() error { return nil }

func (l *oneConn) Accept() (conn net.Conn, err error) {
	if conn, l.conn = l.conn, nil; conn == nil {
		err = net.ErrClosed
	}
	return conn, err
}

// On simulated time, because a slow machine inflates less than the budget allows.
func TestInflatedBytesCountTowardsTheBudget(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := New(t.Context(), Options{Token: "t", Origins: access.Origins{Any: true}})
		echoPeers(t)(s)
		client, server := net.Pipe()
		_ = http.Serve(&oneConn{conn: server}, s.Handler("/socket/peer/websocket")) // it returns after that connection's start
		p := upgradeCompressing(t, s, client, "")
		p.authenticate()
		message, began := payloadOf(mediaEventFrame(make([]byte, maxPeerMessage-100))), time.Now()
		for range 11 { // the burst is 8 MiB, and the rate 2 MiB a second
			p.exchange(message)
		}
		counts := map[string]int64{}
		s.Budgets.AddCounts(counts)
		if took := time.Since(began); took < time.Second/2 || counts["bytes"] == 0 || p.wire.Load() > maxPeerMessage {
			t.Errorf("11 MiB took %v and %d bytes on the wire; excesses: %v", took, p.wire.Load(), counts)
		}
		_ = p.CloseNow()
		if err := s.Close(t.Context()); err != nil {
			t.Error(err)
		}
	})
}

func FuzzCompress(f *testing.F) {
	noise := make([]byte, 2000)
	_, _ = rand.NewChaCha8([32]byte{}).Read(noise)
	f.Add([]byte("a=mid:0\r\n"), uint8(200))
	f.Add(noise, uint8(1))
	f.Add(noise, uint8(40))
	f.Fuzz(func(t *testing.T, part []byte, count uint8) {
		payload := bytes.Repeat(part, int(count))
		written := compress(frame(payload))
		got := payloadOf(written)
		if written[0]&0x40 != 0 {
			var err error
			if got, err = io.ReadAll(flate.NewReader(strings.NewReader(string(got) + "\x00\x00\xff\xff\x01\x00\x00\xff\xff"))); err != nil {
				t.Fatal(err)
			}
		}
		if !bytes.Equal(got, payload) || len(written) > len(frame(payload)) {
			t.Errorf("%d bytes became a frame of %d, and then %d", len(payload), len(written), len(got))
		}
	})
}
