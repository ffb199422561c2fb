package node

import (
	"context"
	"crypto/tls"
	"errors"
	"net"
	"net/netip"
	"testing"

	"github.com/fjord-media/fjord/node/dist"
)

// anyPeer is an Arbiter that admits each node with the right cookie.
type anyPeer struct{}

func (anyPeer) Arbitrate(string, dist.Flags) dist.Status       { return dist.StatusOK }
func (anyPeer) Authenticated(context.Context, dist.Peer) error { return nil }

func TestDialHasNoSecondAttemptWithoutAnOldCookie(t *testing.T) {
	l := newLab(t)
	n := l.start(t, "a@localhost")
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer listener.Close()
	hold(t, l, "empty", listener.Addr().(*net.TCPAddr).Port)
	go func() {
		for conn, err := listener.Accept(); err == nil; conn, err = listener.Accept() {
			_, _ = dist.Respond(t.Context(), conn, dist.Local{Name: "empty@localhost", Flags: dist.DefaultFlags}, anyPeer{})
			_ = conn.Close()
		}
	}()
	if _, err = n.Connect(t.Context(), "empty@localhost"); !errors.Is(err, ErrCookieMismatch) {
		t.Errorf("a node with an empty cookie: %v", err)
	}
}

func TestAllowAppliesToAPeerWithoutAName(t *testing.T) {
	l := newLab(t)
	n := l.start(t, "a@localhost", func(o *Options) { o.Allow = func(string, netip.Addr) bool { return false } })
	_, err := handshake(t, n, dist.Local{Name: "localhost", Flags: dist.HiddenFlags | dist.NameMe, Cookie: n.opts.Cookie}, nil)
	if refused, _ := errors.AsType[*dist.RefusedError](err); refused == nil || refused.Status != dist.StatusNotAllowed {
		t.Error(err)
	}
}

func TestSizeOfATLSHandshakeIsBounded(t *testing.T) {
	server, client := net.Pipe()
	defer server.Close()
	go func() {
		endless(client)
		_ = client.Close()
	}()
	if _, err := handshakeTLS(t.Context(), server, &tls.Config{}, tls.Server); !errors.Is(err, errHandshakeTooLong) {
		t.Error(err)
	}
}

// A resumed session would skip the verification against a renewed CA.
func TestTLSSessionsAreNotResumed(t *testing.T) {
	if !new(security).common(&material{}).SessionTicketsDisabled {
		t.Error("the node issues session tickets")
	}
}
