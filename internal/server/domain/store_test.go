package domain

import (
	"log/slog"
	"os"
	"testing"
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
