package domain

import (
	"crypto/tls"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"github.com/caddyserver/certmagic"

	"github.com/fjord-media/fjord/internal/base/durable"
	"github.com/fjord-media/fjord/internal/base/textfile"
	"github.com/fjord-media/fjord/internal/config"
)

// store keeps a key and its chain in one file, so that no crash can separate them. The path
// includes the CA: after a change from a staging CA, its certificate is not used.
type store struct{ name, path string }

func newStore(cfg config.Config) store {
	ca := strings.ReplaceAll(strings.Trim(strings.TrimPrefix(cfg.ACME.Directory, "https://"), "/"), "/", "-")
	return store{name: cfg.Domain, path: filepath.Join(cfg.ACME.StoragePath, certmagic.StorageKeys.Safe(ca), cfg.Domain+".pem")}
}

// load returns nil if nothing is stored.
func (s store) load() (*tls.Certificate, []byte, error) {
	file, err := textfile.Read(s.path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil, nil
	}
	if err != nil {
		return nil, nil, err
	}
	if info, err := os.Stat(s.path); err == nil && info.Mode().Perm()&0o077 != 0 {
		_ = os.Chmod(s.path, 0o600) // a restored backup; on a read-only mount it stays as it is
	}
	pair, err := parse(file, s.name)
	if err != nil {
		return nil, nil, fmt.Errorf("%s: %w", s.path, err)
	}
	return pair, file, nil
}

// prepare creates the folder and proves that it can take a certificate.
func (s store) prepare() error {
	trial := durable.SharedDraft(s.path)
	err := writePrivately(trial, make([]byte, 8<<10))
	if err != nil {
		return err
	}
	return durable.Remove(trial)
}

func (s store) save(file []byte) error { return writePrivately(s.path, file) }
