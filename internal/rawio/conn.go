package rawio

import (
	"crypto/tls"
	"io"
	"iter"
	"math"
	"net"
)

// Conn is an accepted connection, below any other wrapper. It makes ordinary system calls until Enable.
type Conn struct {
	net.Conn
	reader io.Reader // nil before Enable
	writer *Writer   // the same, and for a connection that is not TCP
}

// Enable switches the Conn below the wrappers of a connection, if there is one. It is for a protocol of
// small messages. No read or write may be in progress, and later writes must not overlap.
// It returns the Conn's Writer, which never waits and so needs no deadline, or nil if a wrapper is TLS.
func Enable(conn net.Conn) (direct *Writer) {
	plain := true
	for layer := range layers(conn) {
		switch c := layer.(type) {
		case interface{ ConnectionState() tls.ConnectionState }:
			plain = false
		case *Conn:
			if c.reader, c.writer = NewReader(c.Conn, math.MaxInt64), NewWriter(c.Conn); plain {
				direct = c.writer
			}
		}
	}
	return direct
}

// Socket returns the connection below all wrappers.
func Socket(conn net.Conn) (lowest net.Conn) {
	for layer := range layers(conn) {
		lowest = layer
	}
	return lowest
}

// layers begins with the connection itself. A wrapper has the method NetConn, as tls.Conn does.
func layers(conn net.Conn) iter.Seq[net.Conn] {
	return func(yield func(net.Conn) bool) {
		for yield(conn) {
			outer, ok := conn.(interface{ NetConn() net.Conn })
			if !ok {
				return
			}
			conn = outer.NetConn()
		}
	}
}

// Read implements net.Conn.
func (c *Conn) Read(b []byte) (int, error) {
	if c.reader == nil {
		return c.Conn.Read(b)
	}
	return c.reader.Read(b)
}

// Write implements net.Conn.
func (c *Conn) Write(b []byte) (n int, err error) {
	if c.writer != nil {
		if n = c.writer.TryWrite(b); n == len(b) {
			return n, nil
		}
	}
	more, err := c.Conn.Write(b[n:])
	return n + more, err
}

// NetConn returns the underlying connection.
func (c *Conn) NetConn() net.Conn { return c.Conn }
