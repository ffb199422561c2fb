//go:build !linux

package listener

import "net"

// limitUnsent leaves it to the system how much it holds for a client.
func limitUnsent(net.Conn) {}
