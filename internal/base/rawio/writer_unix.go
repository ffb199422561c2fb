//go:build unix

package rawio

import (
	"net"
	"syscall"
)

// Writer writes to a socket as much as that takes without waiting.
type Writer struct {
	raw  syscall.RawConn
	try  func(fd uintptr) bool // w.once, made once
	data []byte
	n    int
}

// NewWriter is nil when conn is more than a socket, as with TLS.
func NewWriter(conn net.Conn) *Writer {
	tcp, ok := conn.(*net.TCPConn)
	if !ok {
		return nil
	}
	raw, err := tcp.SyscallConn()
	if err != nil {
		return nil // closed already; the reader will tell
	}
	w := &Writer{raw: raw}
	w.try = w.once
	return w
}

// TryWrite tells how much was written: less than all when the socket's buffer is
// full, and after an error, which an ordinary write will tell again.
func (w *Writer) TryWrite(b []byte) int {
	w.data, w.n = b, 0
	_ = w.raw.Write(w.try) // TryWrite's caller writes again, and sees the error
	w.data = nil
	return w.n
}

// once makes one system call. It is never to be repeated.
func (w *Writer) once(fd uintptr) bool {
	w.n, _ = Write(fd, w.data) // see TryWrite
	return true
}
