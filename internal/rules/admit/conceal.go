package admit

import (
	"crypto/sha256"
	"encoding/base64"
	"strings"
)

// concealedMark begins the hash of an identity. No identity has a control character.
const concealedMark = "\x01"

// Conceal returns the hash that is stored in place of a removed identity, and returns such a hash
// unchanged. It has no secret, because all nodes must agree on it through every change of their keys.
func Conceal(room, subject string) string {
	if subject == "" || IsConcealed(subject) {
		return subject
	}
	sum := sha256.Sum256([]byte(SubjectKey(room, subject)))
	return concealedMark + base64.RawURLEncoding.EncodeToString(sum[:16])
}

// IsConcealed reports whether a subject is a result of Conceal.
func IsConcealed(subject string) bool { return strings.HasPrefix(subject, concealedMark) }

// ConcealKey replaces the identity in a key of Deletions, if it has one.
func ConcealKey(key string) string {
	room, rest, found := strings.Cut(key, "\n")
	if !found {
		return key
	}
	subject, _, _ := strings.Cut(rest, "\n")
	return SubjectKey(room, Conceal(room, subject)) + rest[len(subject):]
}

// Add raises the time of a key, with or without a concealed identity. OnChange and Page get the concealed key.
func (d *Deletions) Add(key string, until int64) { d.add(ConcealKey(key), until, rankOf(key)) }

// Until is 0 for a key without a revocation.
func (d *Deletions) Until(key string) int64 { return d.Revocations.Until(ConcealKey(key)) }
