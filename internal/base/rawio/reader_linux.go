//go:build !race

package rawio

import (
	"errors"
	"io"
	"net"
	"os"
	"syscall"
	"time"
)

// rawReader reads from a socket with raw system calls.
type rawReader struct {
	conn *net.TCPConn
	raw  syscall.RawConn
	try  func(fd uintptr) bool // r.once, made once
	buf  []byte
	n    int
	err  error

	again     bool // there was nothing before, and the read waited
	told      time.Time
	tellEvery time.Duration
}

// NewReader reads a TCP connection with Read. Once per tellEvery, a read that had to wait uses
// ReadTold, so that the scheduler's monitor wakes and preempts goroutines that compute for long.
func NewReader(conn net.Conn, tellEvery time.Duration) io.Reader {
	tcp, ok := conn.(*net.TCPConn)
	if !ok {
		return conn
	}
	raw, err := tcp.SyscallConn()
	if err != nil {
		return conn // closed already; reading will tell
	}
	r := &rawReader{conn: tcp, raw: raw, tellEvery: tellEvery}
	r.try = r.once
	return r
}

// Read reads as net.Conn does, with its errors.
func (r *rawReader) Read(b []byte) (int, error) {
	r.buf = b
	err := r.raw.Read(r.try)
	n := r.n
	switch {
	case err != nil: // closed, or a deadline
		n = 0
	case r.err != nil:
		err = &net.OpError{
			Op: "read", Net: "tcp", Source: r.conn.LocalAddr(), Addr: r.conn.RemoteAddr(),
			Err: os.NewSyscallError("read", r.err),
		}
	case n == 0 && len(b) > 0:
		err = io.EOF
	}
	r.buf, r.n, r.err, r.again = nil, 0, nil, false
	return n, err
}

// once reads what is there; false: there is nothing yet.
func (r *rawReader) once(fd uintptr) bool {
	read := Read
	if r.again && time.Since(r.told) > r.tellEvery {
		read, r.told = ReadTold, time.Now()
	}
	r.n, r.err = read(fd, r.buf)
	r.again = errors.Is(r.err, syscall.EAGAIN)
	return !r.again
}
