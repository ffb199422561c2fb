package clusterkey

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/hex"
	"encoding/pem"
	"fmt"
	"math/big"
	"slices"
	"time"
)

// Certificates are one node's TLS credentials, in PEM.
type Certificates struct {
	Chain, Key, Authorities []byte
}

// Issue generates a key, and certifies it with the CA that the secret determines. With an old
// secret, the old CA is trusted too, and cross-signs the new one: the node then connects to nodes
// that have either secret.
func Issue(secret, old string) (Certificates, error) {
	ca, err := newAuthority(secret)
	if err != nil {
		return Certificates{}, err
	}
	c, err := ca.issue()
	if err != nil || old == "" {
		return c, err
	}
	previous, err := newAuthority(old)
	if err != nil {
		return Certificates{}, err
	}
	cross, err := previous.sign(ca.template, &ca.key.PublicKey)
	c.Chain, c.Authorities = slices.Concat(c.Chain, cross), slices.Concat(c.Authorities, previous.root)
	return c, err
}

type authority struct {
	key      *ecdsa.PrivateKey
	template *x509.Certificate
	root     []byte
}

// newAuthority uses P-256, which every OTP release with TLS distribution verifies.
func newAuthority(secret string) (*authority, error) {
	scalar := derive(secret, "CA key")
	scalar[0] &= 0x7f // below the order of the curve
	key, err := ecdsa.ParseRawPrivateKey(elliptic.P256(), scalar)
	if err != nil {
		return nil, fmt.Errorf("derive the cluster's CA: %w", err)
	}
	id := derive(secret, "CA id")[:8]
	a := &authority{key: key, template: template("Fjord cluster " + hex.EncodeToString(id))}
	a.template.IsCA, a.template.KeyUsage = true, x509.KeyUsageCertSign
	a.template.SubjectKeyId, a.template.SerialNumber = id, new(big.Int).SetBytes(id)
	a.root, err = a.sign(a.template, &key.PublicKey)
	return a, err
}

// template has no expiry (RFC 5280 §4.1.2.5), so that a wrong clock cannot partition a cluster.
// Rotating the secret revokes its certificates.
func template(name string) *x509.Certificate {
	return &x509.Certificate{
		Subject: pkix.Name{CommonName: name}, BasicConstraintsValid: true,
		NotBefore: time.Date(2000, 1, 1, 0, 0, 0, 0, time.UTC), NotAfter: time.Date(9999, 12, 31, 23, 59, 59, 0, time.UTC),
	}
}

func (a *authority) issue() (Certificates, error) {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return Certificates{}, err
	}
	der, err := x509.MarshalECPrivateKey(key)
	if err != nil {
		return Certificates{}, err
	}
	leaf := template("Fjord cluster node")
	leaf.DNSNames = []string{"node.fjord.invalid"} // OTP calls its match_fun only if there is a name
	leaf.KeyUsage = x509.KeyUsageDigitalSignature
	leaf.ExtKeyUsage = []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth}
	chain, err := a.sign(leaf, &key.PublicKey)
	return Certificates{Chain: chain, Key: pem.EncodeToMemory(&pem.Block{Type: "EC PRIVATE KEY", Bytes: der}), Authorities: a.root}, err
}

func (a *authority) sign(c *x509.Certificate, key *ecdsa.PublicKey) ([]byte, error) {
	der, err := x509.CreateCertificate(rand.Reader, c, a.template, key, a.key)
	if err != nil {
		return nil, fmt.Errorf("sign with the cluster's CA: %w", err)
	}
	return pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der}), nil
}
