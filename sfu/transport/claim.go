package transport

import (
	"errors"
	"fmt"
	"net"
	"net/netip"

	"github.com/fjord-media/fjord/internal/base/machine"
)

// ErrNoPort says that no port of the range is free.
var ErrNoPort = errors.New("no free media port")

// claim binds the first UDP port of the range that nobody has; of 0 to 0, any. The
// system refuses a port to a socket without SO_REUSEPORT while anybody has it, so that
// two nodes of a host never share one. Only a socket that has its port lets others join.
func claim(on machine.Machine, ip netip.Addr, from, to int) (machine.UDPConn, error) {
	var last error
	for port := from; port <= to; port++ {
		udp, err := on.ListenUDP(netip.AddrPortFrom(ip, uint16(port)))
		if err == nil {
			if kernel, ok := udp.(*net.UDPConn); ok {
				letJoin(kernel)
			}
			return udp, nil
		}
		last = err
	}
	return nil, fmt.Errorf("%w in %d-%d on %v: %w", ErrNoPort, from, to, ip, last)
}
