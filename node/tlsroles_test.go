package node

import (
	"crypto/x509"
	"slices"
	"testing"
)

func TestCertificateRoles(t *testing.T) {
	ca := newAuthority(t)
	issue := func(dir string, use ...x509.ExtKeyUsage) *TLSOptions { return ca.issue(t, dir, leaf{use: use}) }
	server, client := issue(t.TempDir(), x509.ExtKeyUsageServerAuth), issue(t.TempDir(), x509.ExtKeyUsageClientAuth)
	pair := func(s, c *TLSOptions) *TLSOptions {
		o := *s
		o.ClientCertFile, o.ClientKeyFile = c.CertFile, c.KeyFile
		return &o
	}
	for name, tc := range map[string]struct {
		options *TLSOptions
		want    []RoleMismatch
	}{
		"no usage":    {issue(t.TempDir()), nil},
		"any usage":   {issue(t.TempDir(), x509.ExtKeyUsageAny), nil},
		"both usages": {issue(t.TempDir(), x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth), nil},
		"one each":    {pair(server, client), nil},
		"server only": {server, []RoleMismatch{{server.CertFile, true}}},
		"client only": {client, []RoleMismatch{{client.CertFile, false}}},
		"swapped":     {pair(client, server), []RoleMismatch{{client.CertFile, false}, {server.CertFile, true}}},
	} {
		if got := newLab(t).start(t, "a@localhost", withTLS(tc.options)).RoleMismatches(); !slices.Equal(got, tc.want) {
			t.Errorf("%s: %v, want %v", name, got, tc.want)
		}
	}

	// A replaced client certificate takes effect without a restart.
	l, dir := newLab(t), t.TempDir()
	a := l.start(t, "a@localhost", withTLS(pair(server, issue(dir, x509.ExtKeyUsageServerAuth))))
	b := l.start(t, "b@localhost", withTLS(pair(server, client)))
	if _, err := a.Connect(t.Context(), b.Name()); err == nil {
		t.Fatal("a server certificate was accepted from a client")
	}
	issue(dir, x509.ExtKeyUsageClientAuth, x509.ExtKeyUsageCodeSigning) // its size differs, should the file times be equal
	mustConnect(t, a, b.Name())
}
