package listener

import (
	"crypto/tls"
	"fmt"
	"log/slog"
	"net"
	"net/url"
	"os"
	"strings"
	"sync"
	"time"

	"github.com/fjord-media/fjord/internal/base/textfile"
	"github.com/fjord-media/fjord/internal/config"
)

// certificateEvery is how often the files of a certificate are looked at, at
// most: when somebody connects.
const certificateEvery = 2 * time.Second

// Certificate serves the key pair of two files, and a new one when they
// change: no restart is needed when a certificate is renewed.
type Certificate struct {
	certPath, keyPath string
	variable          string // that names certPath, for the log
	log               *slog.Logger

	mu      sync.Mutex
	pair    *tls.Certificate
	stamp   string    // of the files that pair was read from
	checked time.Time // when they were looked at last
}

// NewCertificate reads the files; variable is the one that names certPath.
func NewCertificate(variable, certPath, keyPath string, log *slog.Logger) (*Certificate, error) {
	c := &Certificate{certPath: certPath, keyPath: keyPath, variable: variable, log: log}
	c.stamp = c.fileStamp()
	pair, err := c.read()
	if err != nil {
		return nil, fmt.Errorf("load certificate: %w", err)
	}
	c.pair, c.checked = &pair, time.Now()
	return c, nil
}

// Config is TLS 1.2 and later with what Go holds to be safe.
func (c *Certificate) Config() *tls.Config {
	return &tls.Config{MinVersion: tls.VersionTLS12, GetCertificate: c.get}
}

// HostName is the name under which clients find the certificate valid: that of an
// address (host[:port][/path]) if it is, else one of the certificate's own; "" when
// it has none.
func (c *Certificate) HostName(address string) string {
	c.mu.Lock()
	defer c.mu.Unlock()
	if u, err := url.Parse("//" + address); err == nil && net.ParseIP(u.Hostname()) == nil && c.pair.Leaf.VerifyHostname(u.Hostname()) == nil {
		return u.Hostname()
	}
	for _, name := range c.pair.Leaf.DNSNames {
		if !strings.HasPrefix(name, "*.") {
			return name
		}
	}
	return ""
}

// get keeps the old pair while the new one cannot be used, for instance
// because only one of the files was written yet.
func (c *Certificate) get(*tls.ClientHelloInfo) (*tls.Certificate, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if time.Since(c.checked) < certificateEvery {
		return c.pair, nil
	}
	c.checked = time.Now()
	stamp := c.fileStamp()
	if stamp == c.stamp {
		return c.pair, nil
	}
	pair, err := c.read()
	if err != nil {
		c.log.Error("The new certificate of "+c.variable+" cannot be used; the old one stays", "error", err)
		return c.pair, nil
	}
	c.log.Info("Using the new certificate of " + c.variable)
	c.pair, c.stamp = &pair, stamp
	return c.pair, nil
}

func (c *Certificate) read() (tls.Certificate, error) {
	chain, err := textfile.Read(c.certPath)
	if err != nil {
		return tls.Certificate{}, err
	}
	key, err := textfile.Read(c.keyPath)
	if err != nil {
		return tls.Certificate{}, err
	}
	return config.KeyPair(chain, key)
}

// fileStamp changes when one of the files does.
func (c *Certificate) fileStamp() string {
	stamp := ""
	for _, path := range []string{c.certPath, c.keyPath} {
		if info, err := os.Stat(path); err == nil {
			stamp += fmt.Sprint(info.ModTime().UnixNano(), " ", info.Size(), " ")
		}
	}
	return stamp
}
