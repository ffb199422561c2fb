package domain

import (
	"log/slog"
	"os"
	"path/filepath"
	"testing"

	"github.com/fjord-media/fjord/internal/testkit/powerloss"
)

// The sample is what a node stored with Pebble as its CA. Pebble makes a new root at every start
// and forgets its accounts, so nothing trusts these keys.
func TestReadsFormat1(t *testing.T) {
	cfg := settings(t)
	must(t, os.CopyFS(cfg.ACME.StoragePath, os.DirFS("../../../testdata/formats/certificates-1")))
	m, err := NewManager(cfg, nil, slog.New(slog.DiscardHandler))
	must(t, err)
	if c := m.certificate(); c == nil || len(c.Certificate) != 2 || c.Leaf.VerifyHostname(name) != nil {
		t.Fatalf("the sample gives %+v", c)
	}
	if info, err := os.Stat(m.store.path); err != nil || info.Mode().Perm() != 0o600 {
		t.Errorf("a key that others could read stays so: %v, %v", info, err)
	}

	files, err := m.accounts.load(t.Context())
	must(t, err)
	account, err := files.parse()
	if err != nil || account.Status != "valid" || account.Location == "" {
		t.Errorf("the account is %+v: %v", account, err)
	}
}

func TestCertificateAndAccountSurviveAPowerLoss(t *testing.T) {
	disk, cfg := powerloss.New(t), settings(t)
	cfg.ACME.StoragePath = filepath.Join(disk.Root, "certificates")
	m, err := NewManager(cfg, nil, slog.New(slog.DiscardHandler))
	must(t, err)
	must(t, m.store.prepare())
	must(t, m.store.save([]byte("key and chain")))
	m.accounts.save(t.Context(), accountFiles{Registration: []byte("{}"), Key: []byte("key")}, "")
	disk.ExpectAllSynced()
	m.accounts.setAside(t.Context(), "the test does so")
	disk.ExpectAllSynced()
}
