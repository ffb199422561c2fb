package transport

import (
	"context"
	"errors"
	"net"
	"net/netip"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/pion/dtls/v3"
	"github.com/pion/ice/v4"
	"github.com/pion/stun/v4"

	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/wait"
	"github.com/fjord-media/fjord/sfu/rtp"
)

// bystander is a socket in whose name others send: what comes is counted and never
// answered.
type bystander struct {
	*net.UDPConn
	sent, got atomic.Int64
}

func newBystander(t *testing.T, ip string) *bystander {
	t.Helper()
	testkit.NeedLoopbackRange(t)
	c, err := net.ListenUDP("udp", net.UDPAddrFromAddrPort(netip.AddrPortFrom(netip.MustParseAddr(ip), 0)))
	if err != nil {
		t.Fatal(err)
	}
	b, done := &bystander{UDPConn: c}, make(chan struct{})
	go func() {
		defer close(done)
		buffer := make([]byte, 2000)
		for {
			n, _, err := c.ReadFromUDPAddrPort(buffer)
			if err != nil {
				return
			}
			b.got.Add(int64(n))
		}
	}()
	t.Cleanup(func() {
		_ = c.Close()
		<-done
	})
	return b
}

// WriteTo is for DTLS, too.
func (b *bystander) WriteTo(p []byte, to net.Addr) (int, error) {
	b.sent.Add(int64(len(p)))
	return b.UDPConn.WriteTo(p, to)
}

// ReadFrom never returns anything.
func (b *bystander) ReadFrom([]byte) (int, net.Addr, error) { select {} }

// spared fails if the bystander got more than three times what went out in its
// name.
func (b *bystander) spared(t *testing.T) {
	t.Helper()
	time.Sleep(50 * time.Millisecond)
	sent, got := b.sent.Load(), b.got.Load()
	if t.Logf("%d bytes to %v, %d in its name", got, b.LocalAddr(), sent); got > 3*sent {
		t.Errorf("%v got %d bytes for %d", b.LocalAddr(), got, sent)
	}
}

func checkMessage(l Local, set ...stun.Setter) []byte {
	set = append([]stun.Setter{stun.TransactionID, stun.BindingRequest, stun.NewUsername(l.Fragment + ":" + offered.Fragment)}, set...)
	return stun.MustBuild(append(set, stun.NewShortTermIntegrity(l.Password), stun.Fingerprint)...).Raw
}

// connected is a client in a call: directly, or over TURN.
func connected(t *testing.T, s *Socket, kind string) (*Session, *wire, Local) {
	t.Helper()
	h := &echo{ready: make(chan struct{})}
	c, err := s.NewSession("x", h)
	if err != nil {
		t.Fatal(err)
	}
	w := newWire(t, dialWire(t, s, kind))
	cert, print, err := newCertificate()
	if err != nil {
		t.Fatal(err)
	}
	local, err := c.Answer(Remote{Fragment: offered.Fragment, Password: offered.Password, Fingerprint: print})
	if err != nil {
		t.Fatal(err)
	}
	server := net.UDPAddrFromAddrPort(s.Candidate())
	nominate(t, w, server, local)
	handshakeWire(t, w, server, cert)
	select {
	case <-h.ready:
	case <-time.After(wireLimit):
		t.Fatal("not ready")
	}
	return c, w, local
}

// flood sends a client a picture's worth of packets, if there is a way to it.
func flood(c *Session) {
	_ = c.SendRTCP([]byte{0x80, 201, 0, 1, 0, 0, 0, 1})
	r := c.Route()
	if r == nil {
		return
	}
	var batch Batch
	batch.Begin(r)
	for n := range uint16(50) {
		buffer, _ := batch.Open(1200)
		batch.Add(append(rtp.Header{PayloadType: 97, Sequence: n, SSRC: 9}.Append(buffer), make([]byte, 1000)...))
	}
	c.Transmit(&batch)
}

// TestCheckInAnothersName: a client nominates the address of somebody who has not
// asked for anything. Media stay where the client is.
func TestCheckInAnothersName(t *testing.T) {
	for _, kind := range []string{"direct", "TURN over UDP"} {
		t.Run(kind, func(t *testing.T) {
			s := listen(t, Options{routeSilence: 100 * time.Millisecond})
			c, w, local := connected(t, s, kind)
			route, victim := c.Route(), newBystander(t, "127.0.0.3")
			for range 10 {
				if _, err := victim.WriteTo(checkMessage(local, nominated{}), net.UDPAddrFromAddrPort(s.Candidate())); err != nil {
					t.Fatal(err)
				}
				time.Sleep(20 * time.Millisecond) // the client's own route is silent meanwhile
				flood(c)
			}
			victim.spared(t)
			if c.Route() != route {
				t.Error("the client's route is no longer in use")
			}
			arrives(t, c, w)
		})
	}
}

// TestHandshakeInAnothersName: nor does the server's part of a DTLS handshake go to
// an address that does not answer, however often it is begun.
func TestHandshakeInAnothersName(t *testing.T) {
	s := listen(t, Options{})
	c, err := s.NewSession("x", silent{make(chan int, 10)})
	if err != nil {
		t.Fatal(err)
	}
	local, err := c.Answer(offered)
	if err != nil {
		t.Fatal(err)
	}
	victim, server := newBystander(t, "127.0.0.3"), net.UDPAddrFromAddrPort(s.Candidate())
	if _, err := victim.WriteTo(checkMessage(local, nominated{}), server); err != nil {
		t.Fatal(err)
	}
	hello := clientHello(t)
	for range 20 {
		if _, err := victim.WriteTo(hello, server); err != nil {
			t.Fatal(err)
		}
		time.Sleep(30 * time.Millisecond) // the server repeats its part meanwhile
		flood(c)
	}
	victim.spared(t)
	if victim.got.Load() == 0 {
		t.Error("no answer at all")
	}
	if c.Route() != nil {
		t.Error("a route to somebody who has not answered")
	}
}

// clientHello is the beginning of a DTLS handshake.
func clientHello(t *testing.T) []byte {
	t.Helper()
	sink, from := newWire(t, loopbackUDP(t)), loopbackUDP(t)
	defer func() { _ = from.Close() }()
	cert, _, err := newCertificate()
	if err != nil {
		t.Fatal(err)
	}
	client, err := dtls.ClientWithOptions(from, sink.LocalAddr(), dtls.WithCertificates(cert), dtls.WithInsecureSkipVerify(true),
		dtls.WithSRTPProtectionProfiles(dtls.SRTP_AEAD_AES_128_GCM))
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(t.Context())
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		_ = client.HandshakeContext(ctx)
	}()
	defer func() {
		cancel()
		<-ended
		_ = client.Close()
	}()
	select {
	case b := <-sink.secure:
		return b
	case <-time.After(wireLimit):
		t.Fatal("no client hello")
		return nil
	}
}

func loopbackUDP(t *testing.T) *net.UDPConn {
	t.Helper()
	c, err := net.ListenUDP("udp", &net.UDPAddr{IP: net.IPv4(127, 0, 0, 1)})
	if err != nil {
		t.Fatal(err)
	}
	return c
}

// TestAddressProvenByCheck: Pion's ICE agent answers the server's check, so that the
// route stands before DTLS begins.
func TestAddressProvenByCheck(t *testing.T) {
	s := listen(t, Options{})
	h := silent{make(chan int, 10)}
	c, err := s.NewSession("x", h)
	if err != nil {
		t.Fatal(err)
	}
	agent, err := ice.NewAgentWithOptions(ice.WithNetworkTypes([]ice.NetworkType{ice.NetworkTypeUDP4}), ice.WithIncludeLoopback(),
		ice.WithIPFilter(net.IP.IsLoopback), ice.WithCandidateTypes([]ice.CandidateType{ice.CandidateTypeHost}),
		ice.WithMulticastDNSMode(ice.MulticastDNSModeDisabled))
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = agent.Close() }()
	gathered := make(chan struct{})
	if err := agent.OnCandidate(func(c ice.Candidate) {
		if c == nil {
			close(gathered)
		}
	}); err != nil {
		t.Fatal(err)
	}
	fragment, password, err := agent.GetLocalUserCredentials()
	if err != nil {
		t.Fatal(err)
	}
	local, err := c.Answer(Remote{Fragment: fragment, Password: password, Fingerprint: offered.Fingerprint})
	if err != nil {
		t.Fatal(err)
	}
	if err := agent.GatherCandidates(); err != nil {
		t.Fatal(err)
	}
	<-gathered
	candidate, err := ice.UnmarshalCandidate(local.Candidate)
	if err != nil {
		t.Fatal(err)
	}
	if err := agent.AddRemoteCandidate(candidate); err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(t.Context(), wireLimit)
	defer cancel()
	conn, err := agent.Dial(ctx, local.Fragment, local.Password)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = conn.Close() }()
	select {
	case <-h.confirmed:
	case <-ctx.Done():
		t.Fatal("not confirmed")
	}
	if r := c.Route(); r == nil || !r.proven() {
		t.Error("the address is not proven")
	}
}

// TestConsent: a client that is silent for too long is sent nothing more, until it
// is heard again.
func TestConsent(t *testing.T) {
	for _, kind := range []string{"direct", "TURN over UDP", "TURN over TCP"} {
		t.Run(kind, func(t *testing.T) {
			t.Parallel()
			o := Options{consentLimit: 300 * time.Millisecond}
			if kind == "TURN over TCP" {
				o.TCPPort = freePort(t)
			}
			s := listen(t, o)
			c, w, local := connected(t, s, kind)
			flows := func() bool { // renews consent each time, because a stall can outlast it
				consent(t, c, w, local)
				sendPacket(c)
				for b := w.next(20 * time.Millisecond); b != nil; b = w.next(20 * time.Millisecond) {
					if isMedia(b) {
						return true
					}
				}
				return false
			}
			wait.For(t, "media arrives", flows)
			for end := time.Now().Add(wireLimit); c.Route() != nil; time.Sleep(10 * time.Millisecond) {
				if time.Now().After(end) {
					t.Fatal("media go to nobody")
				}
			}
			for w.next(200*time.Millisecond) != nil {
			}
			flood(c)
			if b := w.next(200 * time.Millisecond); b != nil {
				t.Errorf("%d bytes came", len(b))
			}
			wait.For(t, "media resumes", flows)
		})
	}
}

// TestAddressOfAnotherClient: a check in the name of a client that is in a call does
// not take its address away; the client's own answer does.
func TestAddressOfAnotherClient(t *testing.T) {
	s := listen(t, Options{})
	c, w, local := connected(t, s, "direct")
	route, server := c.Route(), net.UDPAddrFromAddrPort(s.Candidate())
	other, err := s.NewSession("other", silent{make(chan int, 10)})
	if err != nil {
		t.Fatal(err)
	}
	theirs, err := other.Answer(offered)
	if err != nil {
		t.Fatal(err)
	}
	check := func() *stun.Message {
		if _, err := w.WriteTo(checkMessage(theirs, nominated{}), server); err != nil {
			t.Fatal(err)
		}
		for end := time.Now().Add(wireLimit); time.Now().Before(end); {
			m := &stun.Message{Raw: slices.Clone(w.next(time.Second))}
			if m.Decode() == nil && m.Type == stun.BindingRequest {
				return m
			}
		}
		t.Fatal("the address is not checked")
		return nil
	}
	for range 3 {
		check()
	}
	consent(t, c, w, local)
	if route.owner.Load() != c || other.Route() != nil {
		t.Fatal("the address belongs to who has not answered there")
	}
	arrives(t, c, w)
	if _, err := w.WriteTo(answerCheck(check(), offered), server); err != nil {
		t.Fatal(err)
	}
	for end := time.Now().Add(wireLimit); other.Route() == nil; time.Sleep(time.Millisecond) {
		if time.Now().After(end) {
			t.Fatal("the client has answered, but has no route")
		}
	}
	arrives(t, other, w)
}

// TestRefusedCheck: a browser accepts only the credentials of the answer that it has
// applied last, which may be newer than those of its own check.
func TestRefusedCheck(t *testing.T) {
	s := listen(t, Options{})
	c, err := s.NewSession("x", silent{make(chan int, 10)})
	if err != nil {
		t.Fatal(err)
	}
	var locals [2]Local
	for i := range locals {
		if locals[i], err = c.Answer(offered); err != nil {
			t.Fatal(err)
		}
	}
	w, server := newWire(t, loopbackUDP(t)), net.UDPAddrFromAddrPort(s.Candidate())
	say := func(b []byte) {
		if _, err := w.WriteTo(b, server); err != nil {
			t.Fatal(err)
		}
	}
	say(checkMessage(locals[0]))
	for end := time.Now().Add(wireLimit); c.Route() == nil; {
		if time.Now().After(end) {
			t.Fatal("the address is not proven")
		}
		m := &stun.Message{Raw: w.next(10 * time.Millisecond)}
		var name stun.Username
		switch {
		case m.Decode() != nil || m.Type != stun.BindingRequest || name.GetFrom(m) != nil:
		case name.String() == offered.Fragment+":"+locals[1].Fragment:
			say(answerCheck(m, offered))
		default:
			say(stun.MustBuild(stun.NewTransactionIDSetter(m.TransactionID), stun.BindingError, stun.CodeUnauthorized, stun.Fingerprint).Raw)
		}
	}
}

// TestLostCheck: the server's check is repeated while the client sends anything else.
func TestLostCheck(t *testing.T) {
	s := listen(t, Options{})
	c, err := s.NewSession("x", silent{make(chan int, 10)})
	if err != nil {
		t.Fatal(err)
	}
	local, err := c.Answer(offered)
	if err != nil {
		t.Fatal(err)
	}
	w, server := newWire(t, loopbackUDP(t)), net.UDPAddrFromAddrPort(s.Candidate())
	say := func(b []byte) {
		if _, err := w.WriteTo(b, server); err != nil {
			t.Fatal(err)
		}
	}
	say(checkMessage(local, nominated{}))
	checks := 0
	for end := time.Now().Add(wireLimit); c.Route() == nil; {
		if time.Now().After(end) {
			t.Fatalf("the address is not proven after %d checks", checks)
		}
		say(rtp.Header{PayloadType: 97, SSRC: 9}.Append(nil))
		m := &stun.Message{Raw: w.next(10 * time.Millisecond)}
		if m.Decode() != nil || m.Type != stun.BindingRequest {
			continue
		}
		if checks++; checks > 1 { // the first is lost
			say(answerCheck(m, offered))
		}
	}
}

// FuzzAnswered: nothing but the answer to the check proves an address.
func FuzzAnswered(f *testing.F) {
	s, err := Listen(Options{ListenIP: loopback})
	if err != nil {
		f.Fatal(err)
	}
	f.Cleanup(func() { _ = s.Close() })
	c, err := s.NewSession("x", silent{make(chan int, 10)})
	if err != nil {
		f.Fatal(err)
	}
	if _, err := c.Answer(offered); err != nil {
		f.Fatal(err)
	}
	from := netip.MustParseAddrPort("127.0.0.3:9")
	r := c.adopt(newDirect(s, from, nil))
	r.trial.Load().check = newCheck(c.known[0], c.known[0].remote.Load())
	id := r.trial.Load().check.id
	f.Add(stun.MustBuild(stun.NewTransactionIDSetter(id), stun.BindingSuccess, stun.Fingerprint).Raw)
	f.Add(stun.MustBuild(stun.NewTransactionIDSetter(id), stun.BindingSuccess, stun.NewShortTermIntegrity("y")).Raw)
	f.Add(stun.MustBuild(stun.NewTransactionIDSetter(id), stun.BindingError, stun.CodeUnauthorized).Raw)
	f.Add(stun.MustBuild(stun.TransactionID, stun.BindingSuccess, stun.NewShortTermIntegrity(offered.Password)).Raw)
	f.Fuzz(func(t *testing.T, b []byte) {
		if len(b) < 20 {
			return
		}
		if s.answered(b, from, nil); r.proven() || c.Route() != nil {
			t.Fatalf("%x proves an address", b)
		}
	})
}

func TestCheckWithTheClientsNextFragment(t *testing.T) {
	for name, test := range map[string]struct {
		matches, responds bool
		negotiate         func(*Session) (Local, error)
	}{
		"by default":      {false, true, func(c *Session) (Local, error) { return c.Answer(offered) }},
		"after an answer": {true, false, func(c *Session) (Local, error) { return c.Answer(offered) }},
		"after an offer":  {true, true, func(c *Session) (Local, error) { return offerTo(c, offered) }},
		"after the next offer": {true, false, func(c *Session) (Local, error) {
			local, err := offerTo(c, Remote{Fragment: "first", Password: offered.Password, Fingerprint: offered.Fingerprint})
			err = errors.Join(err, c.Accept(local, offered)) // the newest answer counts
			_, errNext := c.Propose(nil)
			return local, errors.Join(err, errNext)
		}},
	} {
		s := listen(t, Options{})
		c, err := s.NewSession("x", silent{make(chan int, 10)})
		if err != nil {
			t.Fatal(err)
		}
		if test.matches {
			c.MatchFragments()
		}
		local, err := test.negotiate(c)
		if err != nil {
			t.Fatal(err)
		}
		mixed := stun.MustBuild(stun.TransactionID, stun.BindingRequest, stun.NewUsername(local.Fragment+":next"), stun.NewShortTermIntegrity(local.Password), stun.Fingerprint)
		if responds := firstResponse(t, s, mixed.Raw, checkMessage(local)) == mixed.TransactionID; responds != test.responds {
			t.Errorf("%s, the check has a response: %t", name, responds)
		}
	}
}

func offerTo(c *Session, answer Remote) (Local, error) {
	local, err := c.Propose(nil)
	return local, errors.Join(err, c.Accept(local, answer))
}

// firstResponse sends checks, and returns the transaction of the first that succeeds.
func firstResponse(t *testing.T, s *Socket, checks ...[]byte) [stun.TransactionIDSize]byte {
	w := newWire(t, loopbackUDP(t))
	for _, b := range checks {
		if _, err := w.WriteTo(b, net.UDPAddrFromAddrPort(s.Candidate())); err != nil {
			t.Fatal(err)
		}
	}
	for {
		m := &stun.Message{Raw: w.next(wireLimit)}
		if m.Decode() != nil {
			t.Fatal("no response")
		}
		if m.Type == stun.BindingSuccess {
			return m.TransactionID
		}
	}
}
