//go:build e2e

package browser

import (
	"io"
	"math"
	"net"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"
)

// link passes TCP connections on to a node until it is cut.
type link struct {
	listener net.Listener
	// failsAfter, unless it is 0, is how long the next connection waits before it is closed instead of passed on.
	failsAfter atomic.Int64

	mu    sync.Mutex
	conns []*passed
}

// passed is a connection on its way through a link.
type passed struct {
	client, server net.Conn
	silent         atomic.Bool // the server does not hear how it ends
	// remaining is how many more writes it passes on, in either direction, before it loses all others.
	remaining atomic.Int64
}

// lossyWriter writes to one end of a passed connection.
type lossyWriter struct {
	*passed
	to net.Conn
}

func (w lossyWriter) Write(b []byte) (int, error) {
	if w.remaining.Add(-1) < 0 {
		return len(b), nil
	}
	return w.to.Write(b)
}

// throughLink starts a link to an API address (http://host:port).
func throughLink(t *testing.T, api string) *link {
	t.Helper()
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	return startLink(t, listener, func() (net.Conn, error) { return net.Dial("tcp", strings.TrimPrefix(api, "http://")) })
}

func startLink(t *testing.T, listener net.Listener, dial func() (net.Conn, error)) *link {
	l := &link{listener: listener}
	go l.serve(dial)
	t.Cleanup(func() {
		_ = listener.Close()
		l.cut()
	})
	return l
}

func (l *link) address() string { return l.listener.Addr().String() }

func (l *link) serve(dial func() (net.Conn, error)) {
	for {
		client, err := l.listener.Accept()
		if err != nil {
			return
		}
		if wait := time.Duration(l.failsAfter.Swap(0)); wait > 0 {
			time.AfterFunc(wait, func() { _ = client.Close() })
			continue
		}
		server, err := dial()
		if err != nil {
			_ = client.Close()
			continue
		}
		c := &passed{client: client, server: server}
		c.remaining.Store(math.MaxInt64)
		l.mu.Lock()
		l.conns = append(l.conns, c)
		l.mu.Unlock()
		go func() {
			_, _ = io.Copy(lossyWriter{c, client}, server)
			_ = client.Close()
		}()
		go func() {
			_, _ = io.Copy(lossyWriter{c, server}, client)
			if !c.silent.Load() {
				_ = server.Close()
			}
		}()
	}
}

// count is how many connections have been passed on since the last cut.
func (l *link) count() int {
	l.mu.Lock()
	defer l.mu.Unlock()
	return len(l.conns)
}

// cut breaks all connections, without a word of the websocket protocol. New
// ones are passed on.
func (l *link) cut() {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, c := range l.conns {
		_ = c.client.Close()
		_ = c.server.Close()
	}
	l.conns = nil
}

// lose breaks all connections for the clients only, as a change of networks does:
// for the server they stay open, and silent.
func (l *link) lose() {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, c := range l.conns {
		c.silent.Store(true)
		_ = c.client.Close()
	}
}

// swallow lets each open connection pass on so many more writes. It then loses all data, but stays open.
func (l *link) swallow(after int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, c := range l.conns {
		c.remaining.Store(int64(after))
	}
}
