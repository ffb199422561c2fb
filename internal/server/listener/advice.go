package listener

import (
	"errors"
	"fmt"
	"net"
	"net/netip"
	"os"
	"syscall"

	"github.com/fjord-media/fjord/internal/config"
	"github.com/fjord-media/fjord/sfu/transport"
)

// advise adds to the error of a socket that cannot be bound which variable to
// change: port is that of its port, ip that of its address.
func advise(err error, port, ip string) error {
	if errors.Is(err, syscall.EADDRNOTAVAIL) {
		return fmt.Errorf("%w: set %s to an address of this machine", err, ip)
	}
	return AdvisePort(err, port)
}

// AdvisePort does so for a socket on all addresses, which has only the variable of its port.
func AdvisePort(err error, port string) error {
	switch {
	case errors.Is(err, syscall.EACCES):
		return fmt.Errorf("%w: set %s to a port above 1023, or let the program bind lower ones: %s", err, port, bindPermission())
	case errors.Is(err, syscall.EADDRINUSE):
		return fmt.Errorf("%w: set %s to a free port, or stop the program that uses this one", err, port)
	}
	return err
}

// adviseCA qualifies the advice to change FJ_PORT, which alone would leave the server without a certificate.
func adviseCA(err error, cfg config.Config) error {
	if !cfg.ACME.Used() || errors.Is(err, syscall.EADDRNOTAVAIL) {
		return err
	}
	return fmt.Errorf("%w. With any FJ_PORT, the CA must reach Fjord through port 443 or 80. To run behind a web server such as nginx, set FJ_HTTPS=proxy", err)
}

func bindPermission() string {
	program, err := os.Executable()
	if err != nil {
		program = "fjord"
	}
	return fmt.Sprintf("use the systemd unit, run `setcap cap_net_bind_service=+ep %s` as root, or set the sysctl net.ipv4.ip_unprivileged_port_start to 80", program)
}

// BindError says why this user could not open the API port at all, or returns nil. It tries
// UDP, which needs the same permission, so that it never takes the port from a starting server.
func BindError(cfg config.Config) error {
	conn, err := net.ListenUDP("udp", net.UDPAddrFromAddrPort(netip.AddrPortFrom(cfg.IP, uint16(cfg.Port))))
	if err == nil {
		_ = conn.Close()
	}
	for _, cause := range []error{syscall.EACCES, syscall.EADDRNOTAVAIL} {
		if errors.Is(err, cause) {
			return adviseCA(advise(fmt.Errorf("user %d cannot bind port %d: %w", os.Getuid(), cfg.Port, cause), "FJ_PORT", "FJ_IP"), cfg)
		}
	}
	return nil
}

// AdviseMedia does so for the sockets of the media plane.
func AdviseMedia(err error) error {
	port := "FJ_WEBRTC_TURN_TCP_PORT or FJ_WEBRTC_TURN_TLS_PORT"
	if errors.Is(err, transport.ErrNoPort) {
		port = "FJ_WEBRTC_TURN_PORT_RANGE"
	}
	return advise(err, port, "FJ_WEBRTC_TURN_LISTEN_IP")
}
