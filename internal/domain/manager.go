// Package domain keeps a node reachable under FJ_DOMAIN. It obtains, stores and renews the
// certificate by ACME, follows the name's address, and explains what prevents either.
package domain

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"log/slog"
	"net/http"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/fjord-media/fjord/config"
	"github.com/fjord-media/fjord/internal/overview"
)

// authority is a CA. Simulations replace it.
type authority interface {
	// issue returns a PEM chain. With viaHTTP, the CA may also validate on port 80.
	issue(ctx context.Context, request *x509.CertificateRequest, viaHTTP bool) ([]byte, error)
	// renewalTime is when the CA wants a certificate replaced (RFC 9773).
	renewalTime(ctx context.Context, c *tls.Certificate) (time.Time, error)
	challengeCertificate(hello *tls.ClientHelloInfo) (*tls.Certificate, error)
	challengeHandler(next http.Handler) http.Handler
}

// alpnChallenge is the only protocol that a CA offers in a TLS-ALPN-01 validation (RFC 8737).
const alpnChallenge = "acme-tls/1"

// Manager provides the certificate of a domain.
type Manager struct {
	cfg       config.Config
	log       *slog.Logger
	ca        authority
	store     store
	addresses *Addresses
	interim   *tls.Certificate // until there is a real one, so that probes and fjord check can ask what is wrong

	mu       sync.Mutex
	current  *tls.Certificate // nil: none yet
	unsaved  []byte           // current, while the store refuses it
	fault    *fault           // of the last attempt, if it failed
	since    time.Time        // first failure after the last success
	retryAt  time.Time
	failures int // since the start
}

// NewManager loads the stored certificate, if there is one. It sends nothing before Run.
func NewManager(cfg config.Config, addresses *Addresses, log *slog.Logger) (*Manager, error) {
	ca, err := newACME(cfg)
	if err != nil {
		return nil, err
	}
	return newManager(cfg, ca, addresses, log)
}

func newManager(cfg config.Config, ca authority, addresses *Addresses, log *slog.Logger) (*Manager, error) {
	m := &Manager{cfg: cfg, log: log, ca: ca, store: newStore(cfg), addresses: addresses}
	var err error
	if m.interim, err = selfSigned(); err != nil {
		return nil, err
	}
	switch m.current, err = m.store.load(); {
	case err != nil:
		log.Warn(fmt.Sprintf("The stored certificate cannot be used, and will be replaced: %v", err))
	case m.current != nil:
		log.Info(fmt.Sprintf("Using the stored certificate for %s, valid until %s (%s)", cfg.Domain, date(m.current.Leaf.NotAfter), m.store.path))
	}
	return m, nil
}

// Config serves the current certificate, and responds to the CA's validation. The listener must
// put its own protocols before NextProtos.
func (m *Manager) Config() *tls.Config {
	return &tls.Config{MinVersion: tls.VersionTLS12, GetCertificate: m.get, NextProtos: []string{alpnChallenge}}
}

// Challenges responds to the CA's validation on port 80, and passes other requests on.
func (m *Manager) Challenges(next http.Handler) http.Handler { return m.ca.challengeHandler(next) }

func (m *Manager) get(hello *tls.ClientHelloInfo) (*tls.Certificate, error) {
	if slices.Equal(hello.SupportedProtos, []string{alpnChallenge}) && hello.ServerName == m.cfg.Domain {
		return m.ca.challengeCertificate(hello)
	}
	if current := m.certificate(); current != nil {
		return current, nil
	}
	return m.interim, nil
}

func (m *Manager) certificate() *tls.Certificate {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.current
}

// Ready returns why browsers cannot connect, or nil.
func (m *Manager) Ready() error {
	switch current := m.certificate(); {
	case current == nil:
		return fmt.Errorf("no certificate for %s yet", m.cfg.Domain)
	case time.Now().After(current.Leaf.NotAfter):
		return fmt.Errorf("the certificate for %s has expired", m.cfg.Domain)
	}
	return nil
}

// Problems explains the last attempt, if it failed.
func (m *Manager) Problems() []overview.Problem {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.fault == nil {
		return nil
	}
	return []overview.Problem{m.problem()}
}

// problem describes m.fault. The caller holds mu.
func (m *Manager) problem() overview.Problem {
	since := m.since
	p := overview.Problem{
		Severity: overview.SeverityError, Kind: overview.KindCertificate, Since: &since,
		Fix: fmt.Sprintf("%s Fjord retries at %s, or when it is restarted.", m.fault.fix, date(m.retryAt)),
	}
	switch name := m.cfg.Domain; {
	case m.current == nil:
		p.Text = "There is no certificate for " + name + "."
	case m.unsaved != nil:
		p.Text = "The new certificate for " + name + " is in use, but a restart would lose it."
	case time.Now().After(m.current.Leaf.NotAfter):
		p.Text = "The certificate for " + name + " has expired and cannot be renewed."
	default:
		p.Text = fmt.Sprintf("The certificate for %s cannot be renewed, and expires at %s.", name, date(m.current.Leaf.NotAfter))
	}
	p.Text += " " + m.fault.cause
	return p
}

func date(t time.Time) string { return t.UTC().Format("2006-01-02 15:04:05 UTC") }

func joinAddrs(addrs []netip.Addr) string {
	texts := make([]string, len(addrs))
	for i, addr := range addrs {
		texts[i] = addr.String()
	}
	return strings.Join(texts, ", ")
}
