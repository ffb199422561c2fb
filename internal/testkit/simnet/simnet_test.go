package simnet_test

import (
	"bytes"
	"errors"
	"io"
	"net"
	"net/netip"
	"os"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/fjord-media/fjord/internal/testkit/netem"
	"github.com/fjord-media/fjord/internal/testkit/simnet"
)

const delay = 10 * time.Millisecond

// pair is a TCP connection from host a to host b.
type pair struct {
	a, b           *simnet.Host
	client, server *simnet.Process
	near, far      net.Conn
}

func connect(t *testing.T) (p pair) {
	t.Helper()
	network := simnet.New(1, netem.Shape{Delay: 10})
	p.a, p.b = network.AddHost(netip.MustParseAddr("10.0.0.1")), network.AddHost(netip.MustParseAddr("10.0.0.2"))
	p.client, p.server = p.a.NewProcess(), p.b.NewProcess()
	l, err := p.server.Listen(t.Context(), nil, "tcp", ":80")
	must(t, err)
	p.near, err = p.client.Dial(t.Context(), &net.Dialer{}, "tcp", "10.0.0.2:80")
	must(t, err)
	p.far, err = l.Accept()
	must(t, err)
	return p
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func all(simnet.Packet) bool { return true }

func TestTimeOfAByte(t *testing.T) {
	for name, c := range map[string]struct {
		fault func(pair)
		want  time.Duration
	}{
		"delay": {func(pair) {}, delay},
		"stall": {func(p pair) { p.b.StallLink(p.a, time.Second) }, time.Second + delay},
		// The retransmissions are after 220, 660 and 1,540 ms.
		"partition": {func(p pair) { p.b.Drop(all); time.AfterFunc(time.Second, p.b.ClearRules) }, 1540*time.Millisecond + delay},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				p, began := connect(t), time.Now()
				c.fault(p)
				_, err := p.near.Write([]byte{1})
				must(t, err)
				_, err = p.far.Read(make([]byte, 1))
				if must(t, err); time.Since(began) != c.want {
					t.Errorf("it took %v, want %v", time.Since(began), c.want)
				}
			})
		})
	}
}

func TestStreamSurvivesLossAndAFullBuffer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p, sent := connect(t), bytes.Repeat([]byte("0123456789a"), 300_000)
		p.a.SetLink(p.b, netem.Shape{Delay: 10, Loss: 5})
		must(t, p.near.SetWriteDeadline(time.Now().Add(time.Minute)))
		n, err := p.near.Write(sent)
		if !errors.Is(err, os.ErrDeadlineExceeded) {
			t.Fatalf("without a reader, %d bytes were written: %v", n, err)
		}
		must(t, p.near.SetWriteDeadline(time.Time{}))
		go func() {
			_, _ = p.near.Write(sent[n:])
			_ = p.near.Close()
		}()
		if got, err := io.ReadAll(p.far); err != nil || !bytes.Equal(got, sent) {
			t.Errorf("%d of %d bytes: %v", len(got), len(sent), err)
		}
	})
}

func TestKillClosesSocketsAndFreesPorts(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := connect(t)
		if _, err := p.b.NewProcess().Listen(t.Context(), nil, "tcp", "10.0.0.2:80"); !errors.Is(err, syscall.EADDRINUSE) {
			t.Errorf("a second listener: %v", err)
		}
		p.server.Kill()
		if _, err := p.near.Read(make([]byte, 1)); !errors.Is(err, io.EOF) {
			t.Errorf("read: %v", err)
		}
		if _, err := p.client.Dial(t.Context(), &net.Dialer{}, "tcp", "10.0.0.2:80"); !errors.Is(err, syscall.ECONNREFUSED) {
			t.Errorf("dial: %v", err)
		}
		if _, err := p.server.Listen(t.Context(), nil, "tcp", ":80"); err == nil {
			t.Error("the killed process listens again")
		}
		_, err := p.b.NewProcess().Listen(t.Context(), nil, "tcp", ":80")
		must(t, err)
	})
}

func TestDroppedDatagramIsNotRepeated(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := connect(t)
		receiver, err := p.server.ListenUDP(netip.MustParseAddrPort("0.0.0.0:5000"))
		must(t, err)
		sender, err := p.client.Dial(t.Context(), &net.Dialer{}, "udp", "10.0.0.2:5000")
		must(t, err)
		p.a.Drop(all)
		_, _ = sender.Write([]byte("dropped"))
		p.a.ClearRules()
		_, _ = sender.Write([]byte("passed"))
		b := make([]byte, 100)
		n, from, err := receiver.ReadFromUDPAddrPort(b)
		if must(t, err); string(b[:n]) != "passed" || from.String() != sender.LocalAddr().String() {
			t.Errorf("%q from %v", b[:n], from)
		}
	})
}
