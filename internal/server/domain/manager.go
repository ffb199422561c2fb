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

	"github.com/caddyserver/certmagic"
	"github.com/mholt/acmez/v3/acme"

	"github.com/fjord-media/fjord/internal/config"
	"github.com/fjord-media/fjord/internal/wire/overview"
)

// authority is a CA. Simulations replace it.
type authority interface {
	// issue returns a PEM chain.
	issue(ctx context.Context, o order) ([]byte, error)
	// renewalInfo says when the CA wants a certificate replaced (RFC 9773).
	renewalInfo(ctx context.Context, c *x509.Certificate) (acme.RenewalInfo, error)
}

// alpnChallenge is the only protocol that a CA offers in a TLS-ALPN-01 validation (RFC 8737).
const alpnChallenge = "acme-tls/1"

// Manager provides the certificate of a domain.
type Manager struct {
	cfg        config.Config
	log        *slog.Logger
	ca         authority
	store      store
	addresses  *Addresses
	interim    *tls.Certificate // until there is a real one, so that probes and fjord check can ask what is wrong
	accounts   accounts
	challenges challenges
	locker     certmagic.Locker
	notices    notices

	group       *group
	encrypted   bool              // private keys may cross the links
	followed    map[string]string // by node: the ID of its last failure that Run has seen
	redirecting bool              // HTTP-01 is possible
	optional    bool              // it belongs to a NodeAddress, so calls work without its certificate

	mu       sync.Mutex
	current  *tls.Certificate // nil: none yet
	file     []byte           // current, as it is stored
	unsaved  bool             // the store lacks it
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
	m := &Manager{cfg: cfg, log: log, ca: ca, store: newStore(cfg), addresses: addresses, notices: notices{log: log}, followed: map[string]string{}}
	m.group = newGroup(requestStatus, cfg)
	storage := newClusterStorage(cfg, m.group, log)
	m.locker, m.accounts, m.challenges = storage, newAccounts(cfg, storage, log), challenges{storage: storage, key: storage.challengeKey}
	var err error
	if m.interim, err = selfSigned(); err != nil {
		return nil, err
	}
	switch m.current, m.file, err = m.store.load(); {
	case err != nil:
		log.Warn(fmt.Sprintf("The stored certificate cannot be used, and will be replaced: %v", err))
	case m.current != nil:
		m.logStored()
	}
	return m, nil
}

func (m *Manager) logStored() {
	m.log.Info(fmt.Sprintf("Using the stored certificate for %s, valid until %s (%s)", m.cfg.Domain, date(m.certificate().Leaf.NotAfter), m.store.path))
}

// Config serves the current certificate, and responds to the CA's validation. The listener must
// put its own protocols before NextProtos.
func (m *Manager) Config() *tls.Config {
	return &tls.Config{MinVersion: tls.VersionTLS12, GetCertificate: m.get, NextProtos: []string{alpnChallenge}}
}

// Challenges responds to the CA's HTTP-01 validation, and passes other requests on.
func (m *Manager) Challenges(next http.Handler) http.Handler { return m.challenges.handler(next) }

func (m *Manager) get(hello *tls.ClientHelloInfo) (*tls.Certificate, error) {
	if m.isValidation(hello) {
		return m.challenges.certificate(hello.Context())
	}
	if current := m.certificate(); current != nil {
		return current, nil
	}
	return m.interim, nil
}

// isValidation reports whether the CA connects to validate this Manager's name. For an address, it
// sends the name of reverse DNS (RFC 8738 §6).
func (m *Manager) isValidation(hello *tls.ClientHelloInfo) bool {
	if !slices.Equal(hello.SupportedProtos, []string{alpnChallenge}) {
		return false
	}
	return hello.ServerName == m.cfg.Domain || (isAddress(m.cfg.Domain) && strings.HasSuffix(hello.ServerName, ".arpa"))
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

// Problems explains the last attempt, if it failed, and what limits the certificate's use.
func (m *Manager) Problems() []overview.Problem {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.fault == nil {
		return m.notices.list()
	}
	return append([]overview.Problem{m.problem()}, m.notices.list()...)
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
	case m.unsaved && !isDue(m.current.Leaf):
		p.Text = "The new certificate for " + name + " is in use, but a restart would lose it."
	case time.Now().After(m.current.Leaf.NotAfter):
		p.Text = "The certificate for " + name + " has expired and cannot be renewed."
	default:
		p.Text = fmt.Sprintf("The certificate for %s cannot be renewed, and expires at %s.", name, date(m.current.Leaf.NotAfter))
	}
	p.Text += " " + m.fault.cause
	if m.optional {
		p.Severity, p.Kind = overview.SeverityWarning, overview.KindAddressCertificate
		p.Fix += " " + optionalAdvice
	}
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
