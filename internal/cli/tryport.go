package cli

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"os"
	"strings"
	"syscall"
	"time"

	httpapi "github.com/fjord-media/fjord/http"
	"github.com/fjord-media/fjord/internal/diagnostics"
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
	if p.Name == "gossip" {
		return errNotTried
	}
	conn, err := (&net.Dialer{}).DialContext(ctx, p.Protocol, address)
	if err != nil {
		return unreachable(diagnostics.HostOf(address), err)
	}
	defer func() { _ = conn.Close() }()
	deadline, _ := ctx.Deadline()
	if !strings.HasPrefix(p.Name, "media") {
		return nil
	}
	if p.TLS {
		secure := tls.Client(conn, &tls.Config{ServerName: diagnostics.HostOf(address), MinVersion: tls.VersionTLS12})
		if err := secure.HandshakeContext(ctx); err != nil {
			return fmt.Errorf("no TLS connection with %s: %w", address, err)
		}
		conn = secure
	}
	return silence(conn.RemoteAddr(), transport.Ask(conn, deadline))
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
	}
	return fmt.Errorf("%s is not a media port: %w", at, err)
}
