package cli

import (
	"context"
	"crypto/rand"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"os"
	"strings"
	"syscall"
	"time"

	httpapi "github.com/fjord-media/fjord/http"
	"github.com/fjord-media/fjord/internal/base/ipscope"
	"github.com/fjord-media/fjord/sfu/transport"
)

// portLimit bounds one port, from the look-up of its name to its answer.
const portLimit = 3 * time.Second

// errNotTried says that a port has no answer to wait for.
var errNotTried = errors.New("not tried: nothing answers there")

// tryPort returns nil when a port answers at address, host:port.
func tryPort(ctx context.Context, p httpapi.Port, address string) error {
	ctx, cancel := context.WithTimeout(ctx, portLimit)
	defer cancel()
	if p.Name == "gossip" || p.Name == "sip_audio" {
		return errNotTried
	}
	conn, err := (&net.Dialer{}).DialContext(ctx, p.Protocol, address)
	if err != nil {
		return unreachable(ipscope.HostOf(address), err)
	}
	defer func() { _ = conn.Close() }()
	deadline, _ := ctx.Deadline()
	if p.Name == "sip" || p.Name == "sip_tcp" {
		return askSIP(conn, deadline)
	}
	if !strings.HasPrefix(p.Name, "media") {
		return nil
	}
	if p.TLS {
		secure := tls.Client(conn, &tls.Config{ServerName: ipscope.HostOf(address), MinVersion: tls.VersionTLS12})
		if err := secure.HandshakeContext(ctx); err != nil {
			return fmt.Errorf("no TLS connection with %s: %w", address, err)
		}
		conn = secure
	}
	return silence(conn.RemoteAddr(), transport.Ask(conn, deadline))
}

// askSIP sends OPTIONS, to which a server responds without a call.
func askSIP(conn net.Conn, deadline time.Time) error {
	_ = conn.SetDeadline(deadline)
	_, err := fmt.Fprintf(conn, "OPTIONS sip:%[1]s SIP/2.0\r\nVia: SIP/2.0/%[2]s %[3]s;rport;branch=z9hG4bK%[4]s\r\nFrom: <sip:check@%[3]s>;tag=1\r\n"+
		"To: <sip:%[1]s>\r\nCall-ID: %[4]s\r\nCSeq: 1 OPTIONS\r\nContent-Length: 0\r\n\r\n", conn.RemoteAddr(), strings.ToUpper(conn.LocalAddr().Network()), conn.LocalAddr(), rand.Text())
	response := make([]byte, 1500)
	if err == nil {
		_, err = conn.Read(response)
	}
	if err != nil || !strings.HasPrefix(string(response), "SIP/2.0 ") {
		return &unreachableError{fmt.Sprintf("No SIP response from %s. Is a firewall blocking it?", conn.RemoteAddr()), err}
	}
	return nil
}

// silence says what it means that a media port has not answered.
func silence(at net.Addr, err error) error {
	switch {
	case err == nil:
		return nil
	case at.Network() == "tcp":
		// Something has taken the connection. Whether other servers then wait, object or
		// close depends on what the random request happens to look like to them.
		return fmt.Errorf("%s is not a media port: %w", at, transport.ErrNoSTUN)
	case errors.Is(err, os.ErrDeadlineExceeded):
		return &unreachableError{fmt.Sprintf("No answer from %s. Is a firewall blocking it?", at), err}
	case errors.Is(err, syscall.ECONNREFUSED):
		return &unreachableError{fmt.Sprintf("Nothing listens at %s. Does that address lead to the server?", at), err}
	case errors.Is(err, syscall.EPERM): // how Linux reports a datagram that its packet filter has dropped
		return &unreachableError{fmt.Sprintf("A firewall on this machine blocks packets to %s.", at), err}
	}
	return fmt.Errorf("%s is not a media port: %w", at, err)
}
