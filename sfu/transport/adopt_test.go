package transport

import (
	"crypto/tls"
	"errors"
	"net"
	"os"
	"testing"
	"time"
)

// adopted returns the client's end of a TLS connection that another listener has passed to s.
func adopted(t *testing.T, s *Socket) net.Conn {
	t.Helper()
	config := testTLS(t)
	l, err := tls.Listen("tcp", "127.0.0.1:0", config)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = l.Close() }()
	client, err := net.Dial("tcp", l.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = client.Close() })
	server, err := l.Accept()
	if err != nil {
		t.Fatal(err)
	}
	s.Adopt(server)
	return tls.Client(client, trusting(config))
}

func TestAdopt(t *testing.T) {
	s, err := Listen(Options{ListenIP: loopback})
	if err != nil {
		t.Fatal(err)
	}
	conn := adopted(t, s)
	if err := Ask(conn, time.Now().Add(limit)); err != nil {
		t.Error(err)
	}
	if err := s.Close(); err != nil {
		t.Error(err)
	}
	if !ended(t, conn) || !ended(t, adopted(t, s)) {
		t.Error("a closed socket keeps a connection")
	}
}

// A client without credentials cannot keep its connection by sending requests.
func TestUnauthenticatedRequestsExtendNothing(t *testing.T) {
	t.Parallel()
	conn := adopted(t, listen(t, Options{helloLimit: time.Second}))
	for end := time.Now().Add(limit); ; time.Sleep(10 * time.Millisecond) {
		err := Ask(conn, end)
		if errors.Is(err, os.ErrDeadlineExceeded) {
			t.Fatal("the connection is still open")
		}
		if err != nil {
			return
		}
	}
}

// layer stands for what the HTTPS port wraps a connection in.
type layer struct{ net.Conn }

func (l layer) NetConn() net.Conn { return l.Conn }

// A plain connection must not be forwarded like one over TLS, and must let UDP win like one.
func TestAdoptedWithoutTLS(t *testing.T) {
	s := listen(t, Options{})
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = l.Close() }()
	client, err := net.Dial("tcp", l.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = client.Close() }()
	server, err := l.Accept()
	if err != nil {
		t.Fatal(err)
	}

	s.Adopt(layer{server})
	err = Ask(client, time.Now().Add(limit))
	if err != nil {
		t.Fatal(err)
	}

	s.mu.RLock()
	defer s.mu.RUnlock()
	for c := range s.streams {
		route := &Route{stream: c}
		if route.Protocol() != "tcp" || !route.isLastResort() {
			t.Errorf("it counts as %s; last resort: %v", route.Protocol(), route.isLastResort())
		}
	}
}
