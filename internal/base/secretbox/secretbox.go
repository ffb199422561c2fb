// Package secretbox encrypts the secrets that a node keeps on its disk. Its output is part of the stored formats:
// AES-256-GCM, with the nonce in front of the ciphertext.
package secretbox

import (
	"crypto/aes"
	"crypto/cipher"
	"crypto/rand"
	"crypto/sha256"
)

// Overhead is the size of the nonce and the tag.
const Overhead = 28

// NewKey generates a key, which is text.
func NewKey() []byte { return []byte(rand.Text() + rand.Text()) }

// Seal encrypts a secret, and binds it to a label.
func Seal(key, secret []byte, label string) []byte {
	return cipherOf(key).Seal(nil, nil, secret, []byte(label))
}

// Open tries each key, and returns the index of the one that fits, or -1.
func Open(keys [][]byte, sealed []byte, label string) (secret []byte, index int) {
	for i, key := range keys {
		secret, err := cipherOf(key).Open(nil, nil, sealed, []byte(label))
		if err == nil {
			return secret, i
		}
	}
	return nil, -1
}

func cipherOf(key []byte) cipher.AEAD {
	derived := sha256.Sum256(append([]byte("credentials of uploads\x00"), key...))
	block, _ := aes.NewCipher(derived[:]) // fails only for other key sizes
	gcm, _ := cipher.NewGCMWithRandomNonce(block)
	return gcm
}
