package listener

import (
	"container/list"
	"context"
	"log/slog"
	"net"
	"net/http"
	"sync"
	"syscall"
	"time"
)

// mostOpen is how many connections and HTTP/2 requests may be open at a port. Half of
// the files that this process may open stay for media, websockets and other nodes.
func mostOpen() int {
	const most = 10_000
	var files syscall.Rlimit
	if err := syscall.Getrlimit(syscall.RLIMIT_NOFILE, &files); err != nil {
		return most
	}
	return int(min(uint64(files.Cur)/2, most))
}

// openConns are the HTTP connections of a listener, websockets excluded, and what they
// ask for at the moment. One too many closes the connection that has been quiet for
// longest: a limit that refuses new ones would let a few silent clients lock out all
// others, and who keeps a connection open expects that it may end.
type openConns struct {
	most int
	log  *slog.Logger

	mu     sync.Mutex
	open   int       // connections, and HTTP/2 requests of theirs
	conns  list.List // of *openConn, the quietest in front
	places map[net.Conn]*list.Element
	warned time.Time
}

type openConn struct {
	net.Conn
	streams int
}

func newOpenConns(most int, log *slog.Logger) *openConns {
	return &openConns{most: most, log: log, places: map[net.Conn]*list.Element{}}
}

// note is the ConnState hook of an http.Server.
func (o *openConns) note(conn net.Conn, state http.ConnState) {
	o.mu.Lock()
	defer o.mu.Unlock()
	secure := withoutTLS(conn) != conn
	conn = withoutTLS(conn) // closing TLS would send an alert first, and wait for room to do so
	place := o.places[conn]
	switch state {
	case http.StateNew:
		if !secure { // a TLS connection has counted since before its handshake
			o.places[conn] = o.conns.PushBack(&openConn{Conn: conn})
			o.add()
		}
	case http.StateActive, http.StateIdle:
		if place != nil {
			o.conns.MoveToBack(place)
		}
	case http.StateHijacked, http.StateClosed:
		if place != nil {
			o.remove(place)
		}
	}
}

type connKey struct{}

// name is the ConnContext hook of an http.Server: requests then know their connection.
func (*openConns) name(ctx context.Context, conn net.Conn) context.Context {
	return context.WithValue(ctx, connKey{}, conn)
}

// count has h answer requests, and counts those that share their connection.
func (o *openConns) count(h http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if conn, ok := r.Context().Value(connKey{}).(net.Conn); ok && r.ProtoMajor > 1 {
			o.stream(conn, 1)
			defer o.stream(conn, -1)
		}
		h.ServeHTTP(w, r)
	})
}

// stream notes that a request of a connection begins (1) or has been answered (-1).
func (o *openConns) stream(conn net.Conn, n int) {
	o.mu.Lock()
	defer o.mu.Unlock()
	place := o.places[withoutTLS(conn)]
	if place == nil {
		return // closed: nothing of it counts any more
	}
	place.Value.(*openConn).streams += n
	if n < 0 {
		o.open--
		return
	}
	o.add()
}

// add counts one more, and makes room for it. Call with mu held.
func (o *openConns) add() {
	if o.open++; o.open <= o.most {
		return
	}
	place := o.conns.Front()
	conn := place.Value.(*openConn).Conn
	o.remove(place)
	_ = conn.Close()
	if now := time.Now(); now.Sub(o.warned) > time.Minute {
		o.warned = now
		o.log.Warn("Too many HTTP connections and requests are open. Closing connections that have been quiet for longest.", "limit", o.most)
	}
}

func (o *openConns) remove(place *list.Element) {
	conn := place.Value.(*openConn)
	o.open -= 1 + conn.streams
	delete(o.places, conn.Conn)
	o.conns.Remove(place)
}
