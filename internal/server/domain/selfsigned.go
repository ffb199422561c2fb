package domain

import (
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"fmt"
	"log/slog"
	"net"
	"time"

	"github.com/fjord-media/fjord/internal/config"
)

const (
	// selfSignedDays is the longest validity that Apple's systems accept.
	selfSignedDays = 825
	// replaceBefore covers the time for which fjord check warns of the expiry.
	replaceBefore = 60 * 24 * time.Hour
)

// EnsureSelfSigned creates the certificate of FJ_HTTPS=self-signed. It keeps a stored one that is still
// valid, because browsers bind the user's exception to the certificate.
func EnsureSelfSigned(cfg config.Config, now time.Time, log *slog.Logger) error {
	s := store{name: cfg.Domain, path: cfg.SSLCertPath}
	stored, _, err := s.load()
	if err != nil {
		log.Warn(fmt.Sprintf("The stored certificate cannot be used, and will be replaced: %v", err))
	} else if stored != nil && now.Add(replaceBefore).Before(stored.Leaf.NotAfter) {
		return nil
	}
	file, err := signForName(cfg.Domain, now)
	if err == nil {
		err = s.save(file)
	}
	if err != nil {
		return fmt.Errorf("create the certificate of FJ_HTTPS=self-signed: %w", err)
	}
	log.Info(fmt.Sprintf("Created a self-signed certificate for %s, of which browsers will warn. %s has it, with its private key", cfg.Domain, s.path))
	return nil
}

// signForName returns a PEM file with a key and its certificate.
func signForName(name string, now time.Time) ([]byte, error) {
	from := now.Add(-24 * time.Hour) // for clients whose clock is behind
	template := &x509.Certificate{
		Subject: pkix.Name{CommonName: "Fjord"}, NotBefore: from, NotAfter: from.AddDate(0, 0, selfSignedDays-1),
		KeyUsage: x509.KeyUsageDigitalSignature, ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth},
	}
	if ip := net.ParseIP(name); ip != nil {
		template.IPAddresses = []net.IP{ip}
	} else {
		template.DNSNames = []string{name}
	}
	pair, err := selfSign(template)
	if err != nil {
		return nil, err
	}
	key, err := x509.MarshalPKCS8PrivateKey(pair.PrivateKey)
	file := pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: key})
	return append(file, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: pair.Certificate[0]})...), err
}
