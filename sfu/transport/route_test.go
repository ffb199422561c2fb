package transport

import (
	"net"
	"testing"
	"time"

	"github.com/pion/stun/v4"

	"github.com/fjord-media/fjord/sfu/rtp"
)

// twoPaths is a client that has nominated a path over TURN over UDP and then,
// as Firefox does with all that it checks, one over TCP.
func twoPaths(t *testing.T, silence time.Duration) (c *Session, best *wire, local Local) {
	t.Helper()
	s := listen(t, Options{TCPPort: freePort(t), routeSilence: silence})
	c, err := s.NewSession("x", &echo{ready: make(chan struct{})})
	if err != nil {
		t.Fatal(err)
	}
	if local, err = c.Answer(offered); err != nil {
		t.Fatal(err)
	}
	best = newWire(t, dialWire(t, s, "TURN over UDP"))
	for _, w := range []*wire{best, newWire(t, dialWire(t, s, "TURN over TCP"))} {
		nominate(t, w, net.UDPAddrFromAddrPort(s.Candidate()), local)
	}
	if r := c.Route(); r.stream == nil {
		t.Fatal("the path that was nominated last is not in use")
	}
	return c, best, local
}

// consent checks a path without nominating it.
func consent(t *testing.T, c *Session, w *wire, l Local) {
	t.Helper()
	m := stun.MustBuild(stun.TransactionID, stun.BindingRequest, stun.NewUsername(l.Fragment+":frag"),
		stun.NewShortTermIntegrity(l.Password), stun.Fingerprint)
	if _, err := w.WriteTo(m.Raw, net.UDPAddrFromAddrPort(c.socket.Candidate())); err != nil {
		t.Fatal(err)
	}
	time.Sleep(20 * time.Millisecond)
}

// sendPacket sends a packet to the client, if it has a route.
func sendPacket(c *Session) {
	r := c.Route()
	if r == nil {
		return
	}
	var batch Batch
	batch.Begin(r)
	buffer, _ := batch.Open(100)
	batch.Add(append(rtp.Header{PayloadType: 97, SSRC: 9}.Append(buffer), "down"...))
	c.Transmit(&batch)
}

// arrives sends a packet to the client and waits for it on a path.
func arrives(t *testing.T, c *Session, w *wire) {
	t.Helper()
	sendPacket(c)
	for end := time.Now().Add(wireLimit); time.Now().Before(end); {
		if b := w.next(time.Second); isMedia(b) {
			return
		}
	}
	t.Error("nothing came")
}

// TestSilentRoute: a client that nominates all its paths and uses one is sent
// media there.
func TestSilentRoute(t *testing.T) {
	c, best, local := twoPaths(t, 200*time.Millisecond)
	for end := time.Now().Add(wireLimit); c.Route().stream != nil; {
		if time.Now().After(end) {
			t.Fatal("media go where the client is not heard")
		}
		consent(t, c, best, local)
	}
	arrives(t, c, best)
}

// TestLostRoute: when the path in use is gone, the next one on which the client
// is heard takes its place at once; until then, paths do not change.
func TestLostRoute(t *testing.T) {
	c, best, local := twoPaths(t, time.Hour)
	for range 5 {
		consent(t, c, best, local)
	}
	if c.Route().stream == nil {
		t.Fatal("the route changed though it is there")
	}
	lost := c.Route()
	lost.stream.close()
	for end := time.Now().Add(wireLimit); c.Route() == lost; {
		if time.Now().After(end) {
			t.Fatal("media go where nobody is")
		}
		consent(t, c, best, local)
	}
	arrives(t, c, best)
}

// TestRoomForStreams: with all places taken by connections that nobody uses,
// clients are served, and those that use theirs keep it.
func TestRoomForStreams(t *testing.T) {
	const places = 4
	s := listen(t, Options{TCPPort: freePort(t), maxStreams: places})
	c, err := s.NewSession("x", silent{make(chan int, 10)})
	if err != nil {
		t.Fatal(err)
	}
	local, err := c.Answer(offered)
	if err != nil {
		t.Fatal(err)
	}
	client := newWire(t, dialWire(t, s, "TURN over TCP"))
	nominate(t, client, net.UDPAddrFromAddrPort(s.Candidate()), local)
	addr, _ := s.TCP()
	for range 3 * places {
		idle, err := net.Dial("tcp", addr.String())
		if err != nil {
			t.Fatal(err)
		}
		defer func() { _ = idle.Close() }()
		askTURN(t, addr.String())
	}
	if !c.Route().relay.Alive() {
		t.Error("a client in a call lost its connection")
	}
	arrives(t, c, client)
}
