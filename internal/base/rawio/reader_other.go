//go:build !linux || race

package rawio

import (
	"io"
	"net"
	"time"
)

// NewReader returns conn, because this build has no raw system calls.
func NewReader(conn net.Conn, _ time.Duration) io.Reader { return conn }
