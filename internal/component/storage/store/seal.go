package store

import (
	"crypto/aes"
	"crypto/cipher"
	"crypto/rand"
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"

	"github.com/fjord-media/fjord/internal/base/durable"
	"github.com/fjord-media/fjord/internal/base/textfile"
)

// keyName is the file, below the root, with the key of a node that has none configured.
const keyName = "upload.key"

var errSealed = errors.New("no key of this node opens the upload's credentials: set the former FJ_SECRET_KEY_BASE as FJ_SECRET_KEY_BASE_OLD, or upload the files by hand")

// keyring seals the secrets in journals.
type keyring struct {
	key   []byte   // nil: the key in file
	older [][]byte // only open
	file  string
	mu    durable.Mutex // for creating file
}

// current is the key that seals.
func (k *keyring) current() ([]byte, error) {
	if len(k.key) > 0 {
		return k.key, nil
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	key, err := textfile.Read(k.file)
	if errors.Is(err, fs.ErrNotExist) {
		if err = k.create(); err == nil {
			key, err = textfile.Read(k.file)
		}
	}
	if err != nil {
		return nil, fmt.Errorf("key of uploads: %w", err)
	}
	return key, nil
}

// create leaves the key of another node in place that shares the directory and was faster.
func (k *keyring) create() error {
	err := durable.Create(k.file, []byte(rand.Text()+rand.Text()), 0o600)
	if errors.Is(err, fs.ErrExist) {
		return nil
	}
	return err
}

// seal encrypts text and binds it to label.
func (k *keyring) seal(text []byte, label string) ([]byte, error) {
	key, err := k.current()
	if err != nil {
		return nil, err
	}
	return sealer(key).Seal(nil, nil, text, []byte(label)), nil
}

// open tries every key. stale reports that the key was not the current one.
func (k *keyring) open(sealed []byte, label string) (text []byte, stale bool, err error) {
	stored, _ := textfile.Read(k.file)
	keys := [][]byte{k.key, stored}
	if len(k.key) == 0 {
		keys = keys[1:]
	}
	for i, key := range append(keys, k.older...) {
		if text, err := sealer(key).Open(nil, nil, sealed, []byte(label)); err == nil {
			return text, i > 0, nil
		}
	}
	return nil, false, errSealed
}

// sealer is AES-256-GCM with the nonce in front of the ciphertext.
func sealer(secret []byte) cipher.AEAD {
	key := sha256.Sum256(append([]byte("credentials of uploads\x00"), secret...))
	block, _ := aes.NewCipher(key[:]) // fails only for other key sizes
	gcm, _ := cipher.NewGCMWithRandomNonce(block)
	return gcm
}

// Seal encrypts a secret as those of journals are.
func (u *Uploads) Seal(secret string) ([]byte, error) { return u.keys.seal([]byte(secret), "") }

// Unseal is the reverse of Seal.
func (u *Uploads) Unseal(sealed []byte) (string, error) {
	text, _, err := u.keys.open(sealed, "")
	return string(text), err
}

// GeneratedKey returns the key of Seal, or nil if that key is configured.
func (u *Uploads) GeneratedKey() ([]byte, error) {
	if len(u.keys.key) > 0 {
		return nil, nil
	}
	return u.keys.current()
}
