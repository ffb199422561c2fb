package domain

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"net"
	"time"
)

// newRequest makes a key, returned as PEM, and a request to certify it for a name or an address.
func newRequest(name string) (*x509.CertificateRequest, []byte, error) {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return nil, nil, err
	}
	secret, err := x509.MarshalPKCS8PrivateKey(key)
	if err != nil {
		return nil, nil, err
	}

	template := &x509.CertificateRequest{DNSNames: []string{name}}
	if ip := net.ParseIP(name); ip != nil {
		template = &x509.CertificateRequest{IPAddresses: []net.IP{ip}}
	}
	der, err := x509.CreateCertificateRequest(rand.Reader, template, key)
	if err != nil {
		return nil, nil, err
	}
	request, err := x509.ParseCertificateRequest(der)
	return request, pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: secret}), err
}

// selfSigned makes a certificate that is valid for no name.
func selfSigned() (*tls.Certificate, error) {
	return selfSign(&x509.Certificate{Subject: pkix.Name{CommonName: "Fjord has no certificate yet"}, NotBefore: time.Now(), NotAfter: time.Now().AddDate(1, 0, 0)})
}

func selfSign(template *x509.Certificate) (*tls.Certificate, error) {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return nil, err
	}
	der, err := x509.CreateCertificate(rand.Reader, template, template, &key.PublicKey, key)
	return &tls.Certificate{Certificate: [][]byte{der}, PrivateKey: key}, err
}

// parse reads a PEM file with a key and its chain, which must be for the name.
func parse(file []byte, name string) (*tls.Certificate, error) {
	pair, err := tls.X509KeyPair(file, file)
	if err != nil {
		return nil, err
	}
	if err := pair.Leaf.VerifyHostname(name); err != nil {
		return nil, err
	}
	return &pair, nil
}
