package statestore

import (
	"errors"
	"log/slog"
	"testing"
)

func openWithKey(t *testing.T, base, key string) *Store {
	t.Helper()
	s, err := Open(Options{Base: base, SealingKey: []byte(key), Logger: slog.New(slog.DiscardHandler)})
	if err != nil {
		t.Fatal(err)
	}
	return s
}

func TestSecretOpensAfterARestart(t *testing.T) {
	for name, c := range map[string]struct {
		first, second, accepted string
		opens                   bool
	}{
		"generated key":        {opens: true},
		"configured key":       {first: "one", second: "one", opens: true},
		"key configured later": {second: "one", accepted: "other", opens: true},
		"rotated key":          {first: "one", second: "two", accepted: "one", opens: true},
		"replaced key":         {first: "one", second: "two"},
		"removed key":          {first: "one"},
	} {
		t.Run(name, func(t *testing.T) {
			base := t.TempDir()
			s := openWithKey(t, base, c.first)
			sealed := s.Seal([]byte("hunter2"))
			if err := s.Close(t.Context()); err != nil {
				t.Fatal(err)
			}

			s = openWithKey(t, base, c.second)
			defer func() { _ = s.Close(t.Context()) }()
			if c.accepted != "" {
				s.AcceptKeys([][]byte{[]byte(c.accepted)})
			}
			secret, ok := s.Unseal(sealed)
			if ok != c.opens || (ok && string(secret) != "hunter2") {
				t.Errorf("opened %q: %t", secret, ok)
			}
			if hasKey := len(s.GeneratedKeys()) > 0; hasKey != (c.first == "") {
				t.Errorf("the file has a key: %t", hasKey)
			}
		})
	}
}

func TestGeneratedKeyServesLaterRuns(t *testing.T) {
	base := t.TempDir()
	var sealed [][]byte
	for range 3 {
		s := openWithKey(t, base, "")
		sealed = append(sealed, s.Seal([]byte("hunter2")))
		for run, text := range sealed {
			if _, ok := s.Unseal(text); !ok {
				t.Errorf("run %d cannot open the secret of run %d", len(sealed)-1, run)
			}
		}
		if err := s.Close(t.Context()); err != nil {
			t.Fatal(err)
		}
	}
}

func TestRecordIsNotStoredWithoutItsKey(t *testing.T) {
	base := t.TempDir()
	s := openWithKey(t, base, "")
	s.Put(Shared, "trunk", "a", []byte("old"))
	if err := s.Flush(t.Context()); err != nil {
		t.Fatal(err)
	}

	commit := s.commit
	s.commit = func(b batch) error {
		if b[groupKey{Keys, sealingGroup}] != nil {
			return errors.New("no space left on device")
		}
		return commit(b)
	}
	s.Put(Shared, "trunk", "a", s.Seal([]byte("new")))
	if err := s.Await(t.Context(), Shared, "trunk"); !errors.Is(err, ErrNotStored) {
		t.Errorf("the write has returned %v", err)
	}
	_ = s.Close(t.Context()) // it fails likewise

	s = openWithKey(t, base, "")
	defer func() { _ = s.Close(t.Context()) }()
	if value, err := s.Get(Shared, "trunk", "a"); string(value) != "old" {
		t.Errorf("the record is %q: %v", value, err)
	}
}

func TestNodeWithoutADiskSealsNothing(t *testing.T) {
	var s *Store
	s.AcceptKeys([][]byte{[]byte("key")})
	_, opens := s.Unseal([]byte("text"))
	if s.Seal([]byte("hunter2")) != nil || opens || s.GeneratedKeys() != nil {
		t.Error("it has keys")
	}
}
