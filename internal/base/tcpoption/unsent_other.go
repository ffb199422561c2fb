//go:build !linux

package tcpoption

import "net"

// Unsent needs Linux's SIOCOUTQNSD.
func Unsent(net.Conn) int { return 0 }
