package cli

import (
	"net"
	"os"
	"syscall"
	"testing"
)

func TestOwnFirewallIsNotBlamedOnTheServer(t *testing.T) {
	at := &net.UDPAddr{IP: net.IPv4(192, 0, 2, 1), Port: 50000}
	dropped := &net.OpError{Op: "write", Net: "udp", Addr: at, Err: os.NewSyscallError("write", syscall.EPERM)}

	got := silence(at, dropped).Error()

	const want = "A firewall on this machine blocks packets to 192.0.2.1:50000."
	if got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
