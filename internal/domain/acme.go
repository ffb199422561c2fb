package domain

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"net/http"
	"os"
	"time"

	"github.com/caddyserver/certmagic"

	"github.com/fjord-media/fjord/config"
	"github.com/fjord-media/fjord/internal/logx"
)

// acmeCA speaks ACME through certmagic, which also stores the account.
type acmeCA struct {
	magic *certmagic.Config
	// alpn validates by TLS-ALPN-01 only, and either by HTTP-01 as well.
	alpn, either *certmagic.ACMEIssuer
}

func newACME(cfg config.Config) (*acmeCA, error) {
	silent := logx.Discard().Zap() // its errors are returned as well, and diagnose explains them
	template := certmagic.ACMEIssuer{
		CA: cfg.ACME.Directory, Email: cfg.ACME.Email, Agreed: true, Logger: silent,
		// certmagic finds these ports in use, and leaves the challenges to our listeners.
		ListenHost: cfg.IP.String(), AltTLSALPNPort: cfg.Port, AltHTTPPort: cfg.RedirectPort,
	}
	if path := cfg.ACME.CACertPath; path != "" {
		roots, err := os.ReadFile(path)
		if err != nil {
			return nil, fmt.Errorf("FJ_ACME_CA_CERT_PATH: %w", err)
		}
		template.TrustedRoots = x509.NewCertPool()
		template.TrustedRoots.AppendCertsFromPEM(roots)
	}
	ca := &acmeCA{}
	cache := certmagic.NewCache(certmagic.CacheOptions{
		Logger: silent, GetConfigForCert: func(certmagic.Certificate) (*certmagic.Config, error) { return ca.magic, nil },
	})
	cache.Stop() // required by New, but Manager holds and renews the certificate
	ca.magic = certmagic.New(cache, certmagic.Config{
		Storage: &certmagic.FileStorage{Path: cfg.ACME.StoragePath}, Logger: silent,
		Issuers: []certmagic.Issuer{}, // nil would select Let's Encrypt
	})
	ca.either = certmagic.NewACMEIssuer(ca.magic, template)
	template.DisableHTTPChallenge = true
	ca.alpn = certmagic.NewACMEIssuer(ca.magic, template)
	return ca, nil
}

func (ca *acmeCA) issue(ctx context.Context, request *x509.CertificateRequest, viaHTTP bool) ([]byte, error) {
	issuer := ca.alpn
	if viaHTTP {
		issuer = ca.either
	}
	if err := issuer.PreCheck(ctx, request.DNSNames, false); err != nil {
		return nil, err
	}
	issued, err := issuer.Issue(ctx, request)
	if err != nil {
		return nil, err
	}
	return issued.Certificate, nil
}

func (ca *acmeCA) renewalTime(ctx context.Context, c *tls.Certificate) (time.Time, error) {
	info, err := ca.alpn.GetRenewalInfo(ctx, certmagic.Certificate{Certificate: *c})
	return info.SelectedTime, err
}

func (ca *acmeCA) challengeCertificate(hello *tls.ClientHelloInfo) (*tls.Certificate, error) {
	return ca.magic.GetCertificate(hello)
}

func (ca *acmeCA) challengeHandler(next http.Handler) http.Handler {
	return ca.either.HTTPChallengeHandler(next)
}
