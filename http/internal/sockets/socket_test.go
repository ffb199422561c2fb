package sockets

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/coder/websocket"
	"google.golang.org/protobuf/proto"

	"github.com/fjord-media/fjord/http/internal/access"
	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/testkit/wait"
	pb "github.com/fjord-media/fjord/proto"
)

// startSockets serves server sockets only.
func startSockets(t *testing.T, change func(*Sockets)) (*Sockets, string) {
	t.Helper()
	s := New(context.Background(), Options{Token: "t", Origins: access.Origins{Any: true}})
	if change != nil {
		change(s)
	}
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { s.Handler(r.URL.Path)(w, r) }))
	t.Cleanup(func() {
		ctx, cancel := context.WithTimeout(context.Background(), wait.Timeout)
		defer cancel()
		if err := s.Close(ctx); err != nil {
			t.Error(err)
		}
		server.Close()
	})
	return s, "ws" + strings.TrimPrefix(server.URL, "http") + "/socket/server/websocket"
}

// listener is a server that subscribed to notifications.
func listener(t *testing.T, url string) *websocket.Conn {
	t.Helper()
	return subscribe(t, url, nil)
}

func subscribe(t *testing.T, url string, options *websocket.DialOptions) *websocket.Conn {
	t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), wait.Timeout)
	defer cancel()
	ws, _, err := websocket.Dial(ctx, url, options)
	if err != nil {
		t.Fatal(err)
	}
	ws.SetReadLimit(1 << 20)
	for _, frame := range []string{"\x3a\x03\x0a\x01t", "\x42\x02\x08\x01"} {
		if err := ws.Write(ctx, websocket.MessageBinary, []byte(frame)); err != nil {
			t.Fatal(err)
		}
		if _, _, err := ws.Read(ctx); err != nil {
			t.Fatal(err)
		}
	}
	return ws
}

func closeOf(t *testing.T, ws *websocket.Conn) (int, string) {
	t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), wait.Timeout)
	defer cancel()
	for {
		_, _, err := ws.Read(ctx)
		if closed, ok := errors.AsType[websocket.CloseError](err); ok {
			return int(closed.Code), closed.Reason
		}
		if err != nil {
			t.Fatal(err)
		}
	}
}

func TestSilentSocketEnds(t *testing.T) {
	_, url := startSockets(t, func(s *Sockets) {
		s.clock = clock{pingEvery: time.Hour, maxSilent: 50 * time.Millisecond, maxWait: time.Hour}
	})
	ws, _, err := websocket.Dial(context.Background(), url, nil)
	if err != nil {
		t.Fatal(err)
	}
	if code, reason := closeOf(t, ws); code != closeNormal || reason != "" {
		t.Errorf("%d %q", code, reason)
	}
}

// Pongs keep a client that only listens.
func TestPingsKeepASocket(t *testing.T) {
	s, url := startSockets(t, func(s *Sockets) {
		s.clock = clock{pingEvery: 20 * time.Millisecond, maxSilent: 2 * time.Second, maxWait: 10 * time.Second}
	})
	ctx, cancel := context.WithTimeout(context.Background(), wait.Timeout)
	defer cancel()
	pings := make(chan struct{}, 1000)
	ws, _, err := websocket.Dial(ctx, url, &websocket.DialOptions{OnPingReceived: func(context.Context, []byte) bool { pings <- struct{}{}; return true }})
	if err != nil {
		t.Fatal(err)
	}
	if err := ws.Write(ctx, websocket.MessageBinary, []byte("\x3a\x03\x0a\x01t")); err != nil {
		t.Fatal(err)
	}
	if _, _, err := ws.Read(ctx); err != nil {
		t.Fatal(err)
	}
	reading := ws.CloseRead(ctx) // answers pings
	for range 5 {
		select {
		case <-pings:
		case <-reading.Done():
			t.Fatal("closed")
		}
	}
	_ = ws.CloseNow()
	_ = s
}

func TestSlowConsumerIsCutOff(t *testing.T) {
	const limit = 4 << 20
	s, url := startSockets(t, func(s *Sockets) { s.topics.notifications.limit = limit })
	slow, quick := listener(t, url), listener(t, url)
	defer slow.CloseNow()
	var got atomic.Int64
	var wg sync.WaitGroup
	wg.Go(func() {
		for {
			if _, _, err := quick.Read(context.Background()); err != nil {
				return
			}
			got.Add(1)
		}
	})
	// A reason long enough to fill the buffers of the system, too.
	e := room.PeerCrashed{ID: "r", Peer: "p", Reason: strings.Repeat("x", 8000)}
	sent, cut, reading := 0, false, s.topics.notifications.all()[1]
	for ; !cut && sent < 100*limit/len(e.Reason); sent++ {
		s.Notify(e)
		for reading.behind() > limit/4 { // as fast as the quick one reads
			time.Sleep(time.Millisecond)
		}
		for _, f := range s.topics.notifications.all() {
			f.mu.Lock()
			cut = cut || f.at == nil
			f.mu.Unlock()
		}
	}
	if code, reason := closeOf(t, slow); code != closeTryLater || reason != "slow consumer" {
		t.Errorf("%d %q", code, reason)
	}
	wait.For(t, "it is out", func() bool { return len(s.topics.notifications.all()) == 1 })
	wait.For(t, "the quick one has read everything", func() bool { return got.Load() == int64(sent) })
	_ = quick.Close(websocket.StatusNormalClosure, "")
	wg.Wait()
}

func TestGapClosesSubscribers(t *testing.T) {
	s, url := startSockets(t, nil)
	subscriber := listener(t, url)
	defer subscriber.CloseNow()
	s.ReportGap()
	if code, reason := closeOf(t, subscriber); code != closeTryLater || reason != "notifications were lost" {
		t.Errorf("%d %q", code, reason)
	}
}

// Notifications of one room reach everybody in order.
func TestNotificationsStayInOrder(t *testing.T) {
	s, url := startSockets(t, nil)
	const clients, events = 20, 2000
	var wg sync.WaitGroup
	for range clients {
		ws := listener(t, url)
		wg.Go(func() {
			defer ws.CloseNow()
			for i := range events {
				_, b, err := ws.Read(context.Background())
				var m pb.ServerMessage
				if err != nil || proto.Unmarshal(b, &m) != nil || m.GetPeerAdded().GetPeerId() != fmt.Sprint(i) {
					t.Errorf("event %d is %v, %v", i, &m, err)
					return
				}
			}
		})
	}
	for i := range events {
		s.Notify(room.PeerAdded{ID: "r", Peer: fmt.Sprint(i)})
	}
	wg.Wait()
}

func TestCloseTellsClients(t *testing.T) {
	s, url := startSockets(t, nil)
	ws := listener(t, url)
	s.topics.notifications.mu.Lock() // the response is sent before the subscription is complete
	s.Notify(room.RoomCrashed{ID: "r"})
	s.topics.notifications.mu.Unlock()
	ctx, cancel := context.WithTimeout(context.Background(), wait.Timeout)
	defer cancel()
	if err := s.Close(ctx); err != nil {
		t.Fatal(err)
	}
	if _, b, err := ws.Read(ctx); err != nil || string(b) != "\x0a\x03\x0a\x01r" {
		t.Errorf("%q %v", b, err)
	}
	if code, _ := closeOf(t, ws); code != closeGoingAway {
		t.Error(code)
	}
}

func TestUpgradeFaults(t *testing.T) {
	good := func() *http.Request {
		r := httptest.NewRequest(http.MethodGet, "/", nil)
		for name, v := range map[string]string{"Connection": "keep-alive, Upgrade", "Upgrade": "websocket", "Sec-Websocket-Key": "x", "Sec-Websocket-Version": "13"} {
			r.Header.Set(name, v)
		}
		return r
	}
	for _, c := range []struct {
		change func(*http.Request)
		want   string
	}{
		{func(*http.Request) {}, ""},
		{func(r *http.Request) { r.Header.Del("Connection") }, "'connection' header must contain 'upgrade', got []"},
		{func(r *http.Request) { r.Header.Set("Connection", "close") }, `'connection' header must contain 'upgrade', got ["close"]`},
		{func(r *http.Request) { r.Header.Set("Upgrade", "h2c") }, `'upgrade' header must contain 'websocket', got ["h2c"]`},
		{func(r *http.Request) { r.Header.Del("Sec-Websocket-Key") }, "'sec-websocket-key' header is absent"},
		{func(r *http.Request) { r.Header.Set("Sec-Websocket-Version", "8") }, `'sec-websocket-version' header must equal '13', got ["8"]`},
		{func(r *http.Request) { r.Header.Set("Connection", "a#{b}\xff") }, `'connection' header must contain 'upgrade', got [<<97, 35, 123, 98, 125, 255>>]`},
		{func(r *http.Request) { r.Header.Set("Connection", "a#{b}") }, `'connection' header must contain 'upgrade', got ["a\#{b}"]`},
		{func(r *http.Request) { r.ProtoMajor, r.ProtoMinor, r.Proto = 2, 0, "HTTP/2.0" }, "HTTP method GET unsupported"},
		{func(r *http.Request) { r.ProtoMinor = 0; r.Proto = "HTTP/1.0" }, "HTTP version HTTP/1.0 unsupported"},
	} {
		r := good()
		c.change(r)
		if got := upgradeFault(r); got != c.want {
			t.Errorf("%q, want %q", got, c.want)
		}
	}
}

func TestOnlyHTTP10IsTakenForHTTP11(t *testing.T) {
	for version, want := range map[string]string{
		"HTTP/1.0": "<nil>",
		"HTTP/1.1": "<nil>",
		"HTTP/1.2": "HTTP version HTTP/1.2 unsupported",
		"HTTP/2.0": "HTTP method GET unsupported",
		"HTTP/3.0": "HTTP version HTTP/3.0 unsupported",
	} {
		r := httptest.NewRequest(http.MethodGet, "/", nil)
		r.Proto = version
		r.ProtoMajor, r.ProtoMinor, _ = http.ParseHTTPVersion(version)
		r.Header = http.Header{"Connection": {"upgrade"}, "Upgrade": {"websocket"}, "Sec-Websocket-Key": {"x"}, "Sec-Websocket-Version": {"13"}}
		if _, err := new(Sockets).NewBinary(r); fmt.Sprint(err) != want {
			t.Errorf("%s: %v, want %s", version, err, want)
		}
	}
}

func TestFrames(t *testing.T) {
	for _, n := range []int{0, 1, 125, 126, 65535, 65536} {
		client, server := net.Pipe()
		f := frame([]byte(strings.Repeat("x", n)))
		go func() { _, _ = server.Write(f) }()
		head := make([]byte, len(f)-n)
		if _, err := client.Read(head); err != nil || head[0] != 0x82 || len(f)-n != map[bool]int{true: 2}[n < 126]+map[bool]int{true: 4}[n >= 126 && n < 65536]+map[bool]int{true: 10}[n >= 65536] {
			t.Errorf("%d: head %x, %v", n, head, err)
		}
		_ = client.Close()
		_ = server.Close()
	}
	if got := closeReason(strings.Repeat("é", 100)); len(got) != 122 {
		t.Errorf("%d bytes", len(got))
	}
}

// startWaiting dials a socket that does not say who it is.
func startWaiting(t *testing.T, url string) *websocket.Conn {
	t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), wait.Timeout)
	defer cancel()
	ws, _, err := websocket.Dial(ctx, url, nil)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = ws.CloseNow() })
	return ws
}

// TestSocketsWithoutATokenEnd: unauthenticated sockets of both kinds time out whatever
// else they send; authenticated ones stay open.
func TestSocketsWithoutATokenEnd(t *testing.T) {
	t.Parallel()
	const maxWait = 3 * time.Second
	_, url := startSockets(t, func(s *Sockets) {
		if s.clock.maxWait != 10*time.Second {
			t.Errorf("the default timeout is %v, want 10 s", s.clock.maxWait)
		}
		s.clock.maxWait = maxWait
	})
	known := listener(t, url)
	defer known.CloseNow()
	began := time.Now()
	silent := map[string]*websocket.Conn{
		"server": startWaiting(t, url), "peer": startWaiting(t, strings.Replace(url, "server", "peer", 1)), "pinging": startWaiting(t, url),
	}
	pings, stop := context.WithCancel(context.Background())
	defer stop()
	var wg sync.WaitGroup
	wg.Go(func() {
		for silent["pinging"].Ping(pings) == nil {
			time.Sleep(100 * time.Millisecond)
		}
	})
	for name, ws := range silent {
		if code, reason := closeOf(t, ws); code != closeNormal || reason != "" {
			t.Errorf("%s: %d %q", name, code, reason)
		}
		if took := time.Since(began); took < maxWait*9/10 {
			t.Errorf("%s: ended after %v, want %v", name, took, maxWait)
		}
	}
	stop()
	wg.Wait()
	ctx, cancel := context.WithTimeout(context.Background(), wait.Timeout)
	defer cancel()
	alive := known.CloseRead(ctx)
	if err := known.Ping(ctx); err != nil || alive.Err() != nil {
		t.Errorf("the socket with a token: %v", err)
	}
}

// TestFirstMessageIsSmall: who has not authenticated makes us keep little. A token of
// the usual size fits, and later messages may be large.
func TestFirstMessageIsSmall(t *testing.T) {
	_, url := startSockets(t, nil)
	ctx, cancel := context.WithTimeout(context.Background(), wait.Timeout)
	defer cancel()
	for _, path := range []string{"server", "peer"} {
		ws := startWaiting(t, strings.Replace(url, "server", path, 1))
		if err := ws.Write(ctx, websocket.MessageBinary, make([]byte, 2*maxFirstMessage)); err != nil {
			t.Fatal(err)
		}
		if code, _ := closeOf(t, ws); code != int(websocket.StatusMessageTooBig) {
			t.Errorf("%s: %d", path, code)
		}
	}
	known := listener(t, url)
	defer known.CloseNow()
	// A subscription, then an unknown field that makes it large (tag 100, of bytes).
	large := binary.AppendUvarint([]byte("\x42\x02\x08\x01\xa2\x06"), 4*maxFirstMessage)
	if err := known.Write(ctx, websocket.MessageBinary, append(large, make([]byte, 4*maxFirstMessage)...)); err != nil {
		t.Fatal(err)
	}
	if _, answer, err := known.Read(ctx); err != nil || string(answer) != "J\x02\x08\x01" {
		t.Errorf("a large message after the token: %q, %v", answer, err)
	}
}

// TestTooManyWithoutAToken: the one that has waited longest makes room, so that new
// clients can always say who they are.
func TestTooManyWithoutAToken(t *testing.T) {
	s, url := startSockets(t, func(s *Sockets) { s.waiting.most = 3 })
	known := listener(t, url) // does not count
	defer known.CloseNow()
	first := startWaiting(t, url)
	wait.For(t, "the first socket is counted", func() bool { // that follows its handshake
		s.waiting.mu.Lock()
		defer s.waiting.mu.Unlock()
		return s.waiting.sockets.Len() == 1
	})
	for range 3 {
		startWaiting(t, url)
	}
	if code, reason := closeOf(t, first); code != closeTryLater || reason != "too many sockets wait for a token" {
		t.Errorf("%d %q", code, reason)
	}
	late := listener(t, url)
	defer late.CloseNow()
	if err := known.Write(context.Background(), websocket.MessageBinary, []byte("\x42\x02\x08\x01")); err != nil {
		t.Fatal(err)
	}
	if _, _, err := known.Read(context.Background()); err != nil {
		t.Errorf("the socket with a token: %v", err)
	}
}
