//go:build !unix

package rawio

import "net"

// Writer is for systems on which a socket can be written to without waiting.
type Writer struct{}

// NewWriter is nil: the caller makes an ordinary write.
func NewWriter(net.Conn) *Writer { return nil }

// TryWrite is never called.
func (*Writer) TryWrite([]byte) int { return 0 }
