package transport

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"io"
	"net"
	"net/netip"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/pion/stun/v4"
	"go.uber.org/goleak"

	"github.com/fjord-media/fjord/internal/testkit/wait"
	"github.com/fjord-media/fjord/sfu/internal/turn"
	"github.com/fjord-media/fjord/sfu/rtp"
)

func TestMain(m *testing.M) {
	if ports := os.Getenv(claimEnv); ports != "" {
		claimInTurns(ports)
		return
	}
	goleak.VerifyTestMain(m)
}

const limit = wait.Timeout

var loopback = netip.MustParseAddr("127.0.0.1")

func listen(t testing.TB, o Options) *Socket {
	t.Helper()
	if !o.ListenIP.IsValid() {
		o.ListenIP = loopback
	}
	s, err := Listen(o)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := s.Close(); err != nil {
			t.Errorf("close: %v", err)
		}
	})
	return s
}

// TestTCPPort: of its own, that of UDP, none, and one in use.
func TestTCPPort(t *testing.T) {
	s := listen(t, Options{})
	// Nothing but UDP is open where nothing else was asked for. Another program may have
	// the port, but not the next ones, too.
	other, err := net.Listen("tcp", s.LocalAddr().String())
	for range 5 {
		if err == nil {
			break
		}
		s = listen(t, Options{})
		other, err = net.Listen("tcp", s.LocalAddr().String())
	}
	if err != nil {
		t.Fatalf("TCP is in use at the media port: %v", err)
	}
	defer func() { _ = other.Close() }()
	if _, ok := s.TCP(); ok {
		t.Error("TCP without a port")
	}
	busy := int(s.LocalAddr().Port())
	if _, err := Listen(Options{ListenIP: loopback, TCPPort: busy}); err == nil || !strings.Contains(err.Error(), "TURN over TCP") {
		t.Errorf("a port in use: %v", err)
	}
	n := freePort(t)
	for _, o := range []Options{{TCPPort: n}, {TCPPort: n, PortMin: n, PortMax: n}} {
		func() {
			s, err := Listen(Options{ListenIP: loopback, TCPPort: o.TCPPort, PortMin: o.PortMin, PortMax: o.PortMax})
			if err != nil {
				t.Fatal(err)
			}
			defer func() { _ = s.Close() }()
			addr, ok := s.TCP()
			if !ok || int(addr.Port()) != n {
				t.Errorf("TCP on %v, not on %d", addr, n)
			}
			askTURN(t, addr.String())
		}()
	}
}

// askTURN sends an allocation, byte by byte, and is asked for credentials.
func askTURN(t *testing.T, addr string) {
	t.Helper()
	c, err := net.Dial("tcp", addr)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = c.Close() }()
	_ = c.SetDeadline(time.Now().Add(limit))
	for _, b := range stun.MustBuild(stun.TransactionID, stun.NewType(stun.MethodAllocate, stun.ClassRequest)).Raw {
		if _, err := c.Write([]byte{b}); err != nil {
			t.Fatal(err)
		}
	}
	b := make([]byte, 1500)
	n, err := c.Read(b)
	if err != nil {
		t.Fatal(err)
	}
	m := &stun.Message{Raw: b[:n]}
	var code stun.ErrorCodeAttribute
	if err := m.Decode(); err != nil || code.GetFrom(m) != nil || code.Code != stun.CodeUnauthorized {
		t.Errorf("%v, %v", m, err)
	}
}

// TestStreamsEnd: what is neither STUN nor channel data ends a connection.
func TestStreamsEnd(t *testing.T) {
	n := freePort(t)
	s := listen(t, Options{TCPPort: n})
	addr, _ := s.TCP()
	for name, b := range map[string]string{
		"HTTP": "GET / HTTP/1.1\r\n\r\n", "too long": "\x00\x01\xff\xff", "channel too long": "\x40\x00\xff\xff",
	} {
		c, err := net.Dial("tcp", addr.String())
		if err != nil {
			t.Fatal(err)
		}
		_ = c.SetDeadline(time.Now().Add(limit))
		if _, err := c.Write([]byte(b)); err != nil {
			t.Fatal(err)
		}
		if _, err := c.Read(make([]byte, 10)); err == nil {
			t.Errorf("%s: an answer", name)
		} else if errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("%s: the connection stays", name)
		}
		_ = c.Close()
	}
}

// FuzzReadMessage: streams are cut the same way however they arrive.
func FuzzReadMessage(f *testing.F) {
	f.Add([]byte{0x40, 0, 0, 3, 1, 2, 3, 0, 0, 1, 0, 0})
	f.Add(stun.MustBuild(stun.TransactionID, stun.BindingRequest).Raw)
	f.Fuzz(func(t *testing.T, b []byte) {
		whole, bits := cut(bytes.NewReader(b)), cut(&slow{b})
		if len(whole) != len(bits) {
			t.Fatalf("%d messages at once, %d byte by byte", len(whole), len(bits))
		}
		for i := range whole {
			if !bytes.Equal(whole[i], bits[i]) {
				t.Fatalf("message %d: %x, byte by byte %x", i, whole[i], bits[i])
			}
		}
	})
}

type slow struct{ b []byte }

func (s *slow) Read(p []byte) (int, error) {
	if len(s.b) == 0 {
		return 0, net.ErrClosed
	}
	n := copy(p[:min(1, len(p))], s.b)
	s.b = s.b[n:]
	return n, nil
}

func cut(in io.Reader) (list [][]byte) {
	var pool rtp.Pool
	buffered := bufio.NewReader(in)
	for {
		p, err := readMessage(buffered, &pool)
		if err != nil {
			return list
		}
		list = append(list, bytes.Clone(p.Bytes()))
	}
}

// silent is a handler that only counts.
type silent struct{ confirmed chan int }

func (h silent) Ready()                   {}
func (h silent) Confirmed(generation int) { h.confirmed <- generation }
func (h silent) RTP([]*rtp.Packet)        {}
func (h silent) RTCP([]byte, int64)       {}
func (h silent) Tick(int64)               {}
func (h silent) Failed(error)             {}

var offered = Remote{Fragment: "them", Password: "x", Fingerprint: "sha-256 " + strings.Repeat("AB:", 31) + "AB"}

// TestGenerations: checks of every living generation are answered, those of a
// new one confirm it, what is not authentic gets silence.
func TestGenerations(t *testing.T) {
	s := listen(t, Options{})
	h := silent{make(chan int, 10)}
	c, err := s.NewSession("peer", h)
	if err != nil {
		t.Fatal(err)
	}
	udp, err := net.DialUDP("udp", nil, net.UDPAddrFromAddrPort(s.LocalAddr()))
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = udp.Close() }()
	var all []Local
	for i := range keptGenerations + 1 {
		l, err := c.Answer(offered)
		if err != nil {
			t.Fatal(err)
		}
		if l.Generation != i+1 || !strings.HasPrefix(l.Candidate, "candidate:1 1 udp ") || !strings.HasPrefix(l.Fingerprint, "sha-256 ") {
			t.Errorf("%+v", l)
		}
		all = append(all, l)
	}
	if checkOnce(t, udp, all[0], all[0].Password, true) {
		t.Error("a forgotten generation was answered")
	}
	if checkOnce(t, udp, all[1], "guessed-password-0123456789", true) {
		t.Error("a wrong password was answered")
	}
	if c.Route() != nil {
		t.Error("a route without an authentic check")
	}
	if !checkOnce(t, udp, all[1], all[1].Password, false) || !checkOnce(t, udp, all[4], all[4].Password, true) {
		t.Fatal("no answer")
	}
	if got := <-h.confirmed; got != 5 {
		t.Errorf("generation %d confirmed", got)
	}
	if !checkOnce(t, udp, all[3], all[3].Password, false) {
		t.Fatal("no answer")
	}
	if got := <-h.confirmed; got != 4 {
		t.Errorf("generation %d confirmed by the route in use", got)
	}
	if r := c.Route(); r == nil || r.Relayed() || r.seen() != udp.LocalAddr().(*net.UDPAddr).AddrPort() {
		t.Errorf("route %+v", r)
	}
	if err := c.SendRTCP([]byte{0x80, 201, 0, 1, 0, 0, 0, 1}); !errors.Is(err, ErrNotReady) {
		t.Errorf("RTCP without keys: %v", err)
	}
	c.Close()
	c.Close()
	if checkOnce(t, udp, all[4], all[4].Password, true) {
		t.Error("a closed session answers")
	}
	if _, err := c.Answer(offered); !errors.Is(err, ErrClosed) {
		t.Errorf("answer after close: %v", err)
	}
}

// TestRestartsThatFail: however often a client does not get through with new
// credentials or from new addresses, the path it has goes on being checked.
func TestRestartsThatFail(t *testing.T) {
	s := listen(t, Options{routeSilence: time.Hour})
	c, err := s.NewSession("peer", silent{make(chan int, 10)})
	if err != nil {
		t.Fatal(err)
	}
	dial := func() *net.UDPConn {
		udp, err := net.DialUDP("udp", nil, net.UDPAddrFromAddrPort(s.LocalAddr()))
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = udp.Close() })
		return udp
	}
	answer := func() Local {
		l, err := c.Answer(offered)
		if err != nil {
			t.Fatal(err)
		}
		return l
	}
	used, spare, old := dial(), dial(), answer()
	if !checkOnce(t, used, old, old.Password, true) {
		t.Fatal("no path")
	}
	route := c.Route()
	second := answer()
	for range 3 * keptGenerations {
		answer()
		if !checkOnce(t, spare, second, second.Password, false) {
			t.Fatal("credentials that are in use are forgotten")
		}
	}
	for range maxDirect { // the client was silent on its path meanwhile
		if !checkOnce(t, dial(), second, second.Password, false) {
			t.Fatal("no answer")
		}
	}
	s.mu.RLock()
	known := s.direct[route.addr]
	s.mu.RUnlock()
	if c.Route() != route || known != route {
		t.Error("the address in use is forgotten")
	}
	if !checkOnce(t, used, old, old.Password, false) {
		t.Error("the credentials of the path in use are forgotten")
	}
	if n := len(c.known); n != keptGenerations {
		t.Errorf("%d generations are kept", n)
	}
}

// theirs is a fragment of the client's that no offer had: while offers cross
// with answers, a client may check with that of its newest one.
const theirs = "newer"

// checkOnce sends a check and reports whether it was answered properly. No
// answer is told by that to a binding request without a name, sent behind it.
func checkOnce(t *testing.T, udp *net.UDPConn, l Local, password string, nominate bool) bool {
	t.Helper()
	set := []stun.Setter{stun.TransactionID, stun.BindingRequest, stun.NewUsername(l.Fragment + ":" + theirs)}
	if nominate {
		set = append(set, nominated{})
	}
	request := stun.MustBuild(append(set, stun.NewShortTermIntegrity(password), stun.Fingerprint)...)
	marker := stun.MustBuild(stun.TransactionID, stun.BindingRequest)
	for _, m := range []*stun.Message{request, marker} {
		if _, err := udp.Write(m.Raw); err != nil {
			t.Fatal(err)
		}
	}
	_ = udp.SetReadDeadline(time.Now().Add(limit))
	answered := false
	b := make([]byte, 1500)
	for {
		n, err := udp.Read(b)
		if err != nil {
			t.Fatal(err)
		}
		m := &stun.Message{Raw: b[:n]}
		if m.Decode() != nil {
			continue // DTLS
		}
		if answer := answerCheck(m, offered); answer != nil {
			marker = stun.MustBuild(stun.TransactionID, stun.BindingRequest)
			for _, b := range [][]byte{answer, marker.Raw} {
				if _, err := udp.Write(b); err != nil {
					t.Fatal(err)
				}
			}
			continue
		}
		var x stun.XORMappedAddress
		switch m.TransactionID {
		case marker.TransactionID:
			return answered
		case request.TransactionID:
			answered = stun.NewShortTermIntegrity(password).Check(m) == nil && x.GetFrom(m) == nil && x.String() == udp.LocalAddr().String()
		}
	}
}

// answerCheck is what a client with these credentials answers to a check; nil: the
// message is none for it.
func answerCheck(m *stun.Message, own Remote) []byte {
	var name stun.Username
	key := stun.NewShortTermIntegrity(own.Password)
	if m.Type != stun.BindingRequest || name.GetFrom(m) != nil || !strings.HasPrefix(name.String(), own.Fragment+":") ||
		!m.Contains(stun.AttrICEControlled) || !m.Contains(stun.AttrPriority) || stun.Fingerprint.Check(m) != nil || key.Check(m) != nil {
		return nil
	}
	return stun.MustBuild(stun.NewTransactionIDSetter(m.TransactionID), stun.BindingSuccess, key, stun.Fingerprint).Raw
}

type nominated struct{}

func (nominated) AddTo(m *stun.Message) error { m.Add(stun.AttrUseCandidate, nil); return nil }

func TestAnswerRefuses(t *testing.T) {
	s := listen(t, Options{})
	c, err := s.NewSession("peer", silent{make(chan int, 1)})
	if err != nil {
		t.Fatal(err)
	}
	other := offered
	other.Fingerprint = strings.ReplaceAll(offered.Fingerprint, "AB", "CD")
	if _, err := c.Answer(offered); err != nil {
		t.Fatal(err)
	}
	for name, r := range map[string]Remote{
		"no fragment": {Fingerprint: offered.Fingerprint}, "no fingerprint": {Fragment: "x"}, "another hash": {Fragment: "x", Fingerprint: "sha-1 AA:BB"},
		"another certificate than before": other,
	} {
		if _, err := c.Answer(r); !errors.Is(err, ErrRemote) {
			t.Errorf("%s: %v", name, err)
		}
	}
}

// TestGarbage: datagrams of all kinds, from anywhere, change nothing.
func TestGarbage(t *testing.T) {
	s := listen(t, Options{})
	udp, err := net.DialUDP("udp", nil, net.UDPAddrFromAddrPort(s.LocalAddr()))
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = udp.Close() }()
	for first := range 256 {
		for _, n := range []int{1, 3, 4, 8, 12, 19, 20, 40, 1500} {
			b := bytes.Repeat([]byte{byte(first)}, n)
			if _, err := udp.Write(b); err != nil {
				t.Fatal(err)
			}
			if n >= 20 { // with the magic cookie
				copy(b[2:], []byte{0, byte(n - 20), 0x21, 0x12, 0xa4, 0x42})
				if _, err := udp.Write(b); err != nil {
					t.Fatal(err)
				}
			}
		}
	}
	s.mu.RLock()
	defer s.mu.RUnlock()
	if len(s.direct) != 0 || s.turn.Allocations() != 0 {
		t.Errorf("%d routes, %d allocations", len(s.direct), s.turn.Allocations())
	}
}

// TestBatch: packets are framed as the route wants it.
func TestBatch(t *testing.T) {
	var b Batch
	for name, r := range map[string]*Route{"direct": {}, "relayed": {relay: &turn.Allocation{}}} {
		b.Begin(r)
		for i := range 3 {
			buffer, from := b.Open(100)
			if len(buffer) != from || cap(buffer)-len(buffer) < 100 {
				t.Errorf("%s: %d bytes of room", name, cap(buffer)-len(buffer))
			}
			b.Add(append(buffer, bytes.Repeat([]byte{byte(i)}, 10+i)...))
		}
		if b.Len() != 3 || b.trains[2].to != 33+3*r.headroom() {
			t.Errorf("%s: %v", name, b.trains)
		}
	}
}
