package store

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"strings"

	"github.com/fjord-media/fjord/internal/base/durable"
	"github.com/fjord-media/fjord/internal/base/secretbox"
	"github.com/fjord-media/fjord/internal/base/textfile"
	"github.com/fjord-media/fjord/internal/component"
)

// keyName is the file, below the root, with the key of a node that has none configured.
const keyName = "upload.key"

var errSealed = errors.New("no key of this node opens the upload's credentials: set the former FJ_SECRET_KEY_BASE as FJ_SECRET_KEY_BASE_OLD, restore upload.key if the node had none, or upload the files by hand")

// keyring seals the secrets in journals.
type keyring struct {
	key   []byte   // nil: the key in file
	older [][]byte // only open
	spare func() ([]byte, error)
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
	if err == nil {
		return key, nil
	}

	if k.spare != nil {
		if key, spareErr := k.spare(); spareErr == nil {
			return key, nil
		}
	}
	return nil, fmt.Errorf("key of uploads: %w", err)
}

// create leaves the key of another node in place that shares the directory and was faster.
func (k *keyring) create() error {
	err := durable.Create(k.file, secretbox.NewKey(), 0o600)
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
	return secretbox.Seal(key, text, label), nil
}

// all begins with the current key.
func (k *keyring) all() [][]byte {
	stored, _ := textfile.Read(k.file)
	keys := [][]byte{k.key, stored}
	if len(k.key) == 0 {
		keys = keys[1:]
	}
	return append(keys, k.older...)
}

// open tries every key. stale reports that the key was not the current one.
func (k *keyring) open(sealed []byte, label string) (text []byte, stale bool, err error) {
	text, index := secretbox.Open(k.all(), sealed, label)
	if index < 0 {
		return nil, false, errSealed
	}
	return text, index > 0, nil
}

// Seal encrypts a secret as those of journals are.
func (u *Uploads) Seal(secret string) ([]byte, error) { return u.keys.seal([]byte(secret), "") }

// Unseal is the reverse of Seal.
func (u *Uploads) Unseal(sealed []byte) (string, error) {
	text, _, err := u.keys.open(sealed, "")
	return string(text), err
}

// Keys are all that Unseal tries.
func (u *Uploads) Keys() [][]byte { return u.keys.all() }

// opened repairs the target of a component that has run while no key opened its secrets, once the node has that key again.
func (u *Uploads) opened(t Target) Target {
	t.SecretAccessKey, t.SessionToken = u.openedOption(t.SecretAccessKey), u.openedOption(t.SessionToken)
	if t.Google != nil {
		t.Google = &Google{Account: u.openedOption(t.Google.Account), urls: t.Google.urls}
	}
	return t
}

func (u *Uploads) openedOption(text string) string {
	sealed, isSealed := component.Ciphertext(text)
	if !isSealed {
		return text
	}

	var secret string
	escaped, err := u.Unseal(sealed)
	if err != nil || json.Unmarshal([]byte(`"`+escaped+`"`), &secret) != nil {
		return text
	}
	return strings.TrimSpace(secret)
}
