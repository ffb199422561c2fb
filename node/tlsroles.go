package node

import (
	"cmp"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"slices"
)

// RoleMismatch is a certificate whose extended key usage excludes the role that it has here.
type RoleMismatch struct {
	File   string
	Client bool // the role: client on connections that this node opens, or else server
}

// String describes the mismatch and its effect.
func (m RoleMismatch) String() string {
	if m.Client {
		return "the certificate in " + m.File + " lacks the extended key usage clientAuth, so nodes that verify it refuse connections from this node"
	}
	return "the certificate in " + m.File + " lacks the extended key usage serverAuth, so nodes that verify it cannot connect to this node"
}

// RoleMismatches checks the current TLS certificates; it is empty without TLS. The node also
// logs each mismatch when it reads the files.
func (n *Node) RoleMismatches() []RoleMismatch {
	if n.tls == nil {
		return nil
	}
	return n.tls.files.current().mismatches(n.tls.files.options)
}

func (m *material) mismatches(o TLSOptions) (list []RoleMismatch) {
	if !permits(m.own, x509.ExtKeyUsageServerAuth) {
		list = append(list, RoleMismatch{File: o.CertFile})
	}
	if !permits(m.client, x509.ExtKeyUsageClientAuth) {
		list = append(list, RoleMismatch{File: cmp.Or(o.ClientCertFile, o.CertFile), Client: true})
	}
	return list
}

// permits checks the whole chain, because an intermediate CA also restricts the usage.
func permits(pair tls.Certificate, use x509.ExtKeyUsage) bool {
	for _, der := range pair.Certificate {
		c, err := x509.ParseCertificate(der)
		if err != nil || len(c.ExtKeyUsage)+len(c.UnknownExtKeyUsage) == 0 {
			continue
		}
		if !slices.Contains(c.ExtKeyUsage, use) && !slices.Contains(c.ExtKeyUsage, x509.ExtKeyUsageAny) {
			return false
		}
	}
	return true
}

func (c *certificates) warnOfRoles() {
	for _, m := range c.good.mismatches(c.options) {
		fix := "set a server certificate (TLSOptions.CertFile, or FJ_DIST_TLS_CERT for the server)"
		if m.Client {
			fix = "set a client certificate (TLSOptions.ClientCertFile, or FJ_DIST_TLS_CLIENT_CERT for the server)"
		}
		c.log.Warn(m.String() + ": " + fix)
	}
}

// explainRefusal names an unfit client certificate in the error of a dial that it may have
// caused: a BEAM node reports only "handshake failure", or closes the connection.
func (n *Node) explainRefusal(err error) error {
	if !errors.Is(err, ErrTLS) && !errors.Is(err, ErrCertificateRefused) && !errors.Is(err, ErrClosedByPeer) {
		return err
	}
	for _, m := range n.RoleMismatches() {
		if m.Client {
			return fmt.Errorf("%w; %s", err, m)
		}
	}
	return err
}
