package testkit

import (
	"cmp"
	"context"
	"math/rand/v2"
	"net"
	"strconv"
	"sync"
	"syscall"
	"testing"
	"time"
)

// Ports that FreePorts chooses from: below those that the kernel gives to
// outgoing connections, so that none of these takes one before its listener does.
// Browsers refuse port 10080.
const firstPort, lastPort = 10_100, 19_999

// portLocks keeps the locks of reservePort open until the process ends: programs may be slow
// to take their ports, and take them again after a restart.
var portLocks sync.Map

// FreePorts returns n different TCP ports that nobody listens on. They are not
// held, but none is returned twice, even across concurrent test processes.
func FreePorts(t testing.TB, n int) []int {
	t.Helper()
	ports := make([]int, 0, n)
	for range 100 * n {
		if len(ports) == n {
			return ports
		}
		if s := simulation.Load(); s != nil {
			ports = append(ports, firstPort+int(s.lastPort.Add(1)))
		} else if port := firstPort + rand.IntN(lastPort-firstPort+1); reservePort(port) {
			ports = append(ports, port)
		}
	}
	t.Fatalf("no %d free ports from %d to %d", n, firstPort, lastPort)
	return nil
}

// reservePort locks a port number for this process, with an abstract Unix socket, and
// reports whether the port is free.
func reservePort(port int) bool {
	lock, err := net.ListenPacket("unixgram", "@fjord-test-port-"+strconv.Itoa(port))
	if err != nil {
		return false
	}
	portLocks.Store(port, lock)
	// A child that is forked now would keep the listener open until its exec.
	syscall.ForkLock.RLock()
	defer syscall.ForkLock.RUnlock()
	l, err := net.Listen("tcp4", net.JoinHostPort("127.0.0.1", strconv.Itoa(port)))
	return err == nil && l.Close() == nil
}

// PortOpen says whether something accepts TCP connections on an address,
// as seen from a host (nil: this machine).
func PortOpen(host *Host, address string) bool {
	ctx, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()
	dial := (&net.Dialer{}).DialContext
	if host = cmp.Or(host, ThisMachine()); host != nil {
		dial = host.Dial
	}
	conn, err := dial(ctx, "tcp", address)
	if err != nil {
		return false
	}
	return conn.Close() == nil
}

// FreePortText is one port of FreePorts, as the value of a variable or a flag.
func FreePortText(t testing.TB) string {
	t.Helper()
	return strconv.Itoa(FreePorts(t, 1)[0])
}
