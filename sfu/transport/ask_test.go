package transport

import (
	"errors"
	"net"
	"os"
	"testing"
	"time"
)

func dialed(t *testing.T, network string, to net.Addr) net.Conn {
	t.Helper()
	conn, err := net.Dial(network, to.String())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = conn.Close() })
	return conn
}

// TestAsk: a media port answers strangers over UDP and TCP.
func TestAsk(t *testing.T) {
	s := listen(t, Options{TCPPort: freePort(t)})
	tcp, _ := s.TCP()
	for network, to := range map[string]net.Addr{"udp": net.UDPAddrFromAddrPort(s.LocalAddr()), "tcp": net.TCPAddrFromAddrPort(tcp)} {
		if err := Ask(dialed(t, network, to), time.Now().Add(limit)); err != nil {
			t.Errorf("%s: %v", network, err)
		}
	}
}

// TestAskAgain: a request that is lost is repeated, and silence has an end.
func TestAskAgain(t *testing.T) {
	lossy, err := net.ListenPacket("udp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = lossy.Close() }()
	conn := dialed(t, "udp", lossy.LocalAddr())
	asked := make(chan error, 1)
	go func() { asked <- Ask(conn, time.Now().Add(limit)) }()
	buffer := make([]byte, 100)
	for lost := true; ; lost = false {
		n, from, err := lossy.ReadFrom(buffer)
		if err != nil {
			t.Fatal(err)
		}
		if lost {
			continue
		}
		if _, err := lossy.WriteTo(buffer[:n], from); err != nil {
			t.Fatal(err)
		}
		break
	}
	if err := <-asked; err != nil {
		t.Error(err)
	}
	if err := Ask(conn, time.Now().Add(time.Millisecond)); !errors.Is(err, os.ErrDeadlineExceeded) {
		t.Error(err)
	}
}
