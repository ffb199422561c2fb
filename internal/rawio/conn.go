package rawio

import (
	"io"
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
func Enable(conn net.Conn) {
	for {
		switch c := conn.(type) {
		case *Conn:
			c.reader, c.writer = NewReader(c.Conn, math.MaxInt64), NewWriter(c.Conn)
			return
		case interface{ NetConn() net.Conn }:
			conn = c.NetConn()
		default:
			return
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
