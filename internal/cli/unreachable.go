package cli

import (
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"syscall"

	"github.com/fjord-media/fjord/node"
)

// unreachableError says where a connection failed, and what to look at.
type unreachableError struct {
	text  string
	cause error // of package node
}

func (e *unreachableError) Error() string { return e.text }
func (e *unreachableError) Unwrap() error { return e.cause }

// unreachable makes an unreachableError of an error that says that a host, its EPMD or
// another port cannot be reached. Others, and nil, are returned as they are.
func unreachable(host string, err error) error {
	var dial *net.OpError
	var lookup *net.DNSError
	var text string
	switch {
	case errors.As(err, new(x509.UnknownAuthorityError)):
		text = fmt.Sprintf("This machine does not trust the certificate of %s. If it is self-signed, set SSL_CERT_FILE to a copy of it.", host)
	case errors.Is(err, node.ErrHostUnresolvable), errors.As(err, &lookup):
		text = fmt.Sprintf("The name %s does not resolve. Is it in DNS or /etc/hosts? An address will do, too.", host)
	case !errors.As(err, &dial) || dial.Op != "dial" || dial.Addr == nil:
		return err // connected: the error says what came then
	case errors.Is(err, syscall.EHOSTUNREACH), errors.Is(err, syscall.ENETUNREACH):
		text = fmt.Sprintf("No route to %s. Is a firewall blocking it?", dial.Addr)
	case errors.Is(err, node.ErrEPMDTimeout), errors.Is(err, node.ErrDialTimeout), dial.Timeout():
		text = fmt.Sprintf("No answer from %s. Is a firewall blocking it?", dial.Addr)
	case errors.Is(err, node.ErrEPMDRefused):
		text = fmt.Sprintf("Connection refused by %s (EPMD). Is a node running there, and not on loopback only?", dial.Addr)
	case errors.Is(err, node.ErrDialRefused):
		text = fmt.Sprintf("Connection refused by %s. Is the node still running, and listening on that address?", dial.Addr)
	case errors.Is(err, syscall.ECONNREFUSED):
		text = fmt.Sprintf("Connection refused by %s. Is the server running, and listening on that address?", dial.Addr)
	default:
		return err
	}
	return &unreachableError{text, err}
}
