package statestore

import (
	"bytes"
	"context"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/fjord-media/fjord/internal/base/secretbox"
)

// A Store can seal from the moment that it is open, and sealing cannot fail. Without a configured key it generates
// one, and queues that before the first record that needs it. So a secret is on disk with its key, or its write fails.

// sealingGroup of the table Keys has each generated key that has sealed a record.
const sealingGroup = "sealing"

type sealing struct {
	key       []byte
	keepKey   func()   // precedes each use of key
	generated [][]byte // by earlier runs
	former    atomic.Pointer[[][]byte]
}

func (s *Store) chooseSealingKey(configured []byte) {
	k := &s.sealing
	_ = s.Group(Keys, sealingGroup, func(r Record) error { // Open has verified the file
		k.generated = append(k.generated, bytes.Clone(r.Value))
		return nil
	})
	k.former.Store(&k.generated)
	k.keepKey = func() {}

	switch {
	case len(configured) > 0:
		k.key = configured
	case len(k.generated) > 0:
		k.key = k.generated[0]
	default:
		k.key = secretbox.NewKey()
		k.keepKey = sync.OnceFunc(func() { s.Put(Keys, sealingGroup, "", k.key) })
	}
}

// Seal encrypts a secret for a record. It is nil without a disk.
func (s *Store) Seal(secret []byte) []byte {
	if s == nil {
		return nil
	}

	s.sealing.keepKey()
	return secretbox.Seal(s.sealing.key, secret, "")
}

// Unseal is the reverse of Seal. It reports false if no key fits.
func (s *Store) Unseal(sealed []byte) (secret []byte, ok bool) {
	if s == nil {
		return nil, false
	}

	keys := append([][]byte{s.sealing.key}, *s.sealing.former.Load()...)
	secret, index := secretbox.Open(keys, sealed, "")
	return secret, index >= 0
}

// GeneratedKeys are those with which earlier runs have sealed.
func (s *Store) GeneratedKeys() [][]byte {
	if s == nil {
		return nil
	}
	return slices.Clone(s.sealing.generated)
}

// AcceptKeys lets Unseal also try keys that are known only after Open, such as the operator's former ones.
func (s *Store) AcceptKeys(keys [][]byte) {
	if s != nil {
		s.sealing.former.Store(new(append(s.GeneratedKeys(), keys...)))
	}
}

// DurableKey returns the key of Seal once a restart has it too, for secrets in other files. ErrNotStored.
func (s *Store) DurableKey(ctx context.Context) ([]byte, error) {
	if s == nil {
		return nil, ErrNotStored
	}

	s.sealing.keepKey()
	return s.sealing.key, s.Await(ctx, Keys, sealingGroup)
}
