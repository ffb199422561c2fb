package project

import (
	"encoding/base64"
	"regexp"
	"strings"
	"time"
)

const (
	keyMark    = "fjk_"
	keyIDSize  = 12
	secretSize = 26 // 130 bits
)

// Key is a credential that the operator adds and revokes at run time. Its secret is the bearer token of REST and of the
// server websocket, and signs join tokens and LiveKit's tokens. Its JSON is part of the format projects-1.
type Key struct {
	ID       string    `json:"id"`
	Secret   string    `json:"secret"`
	Project  ID        `json:"project,omitzero"` // "": it reads the whole server
	ReadOnly bool      `json:"readOnly,omitzero"`
	Label    string    `json:"label,omitzero"`
	Created  time.Time `json:"created"`
}

// NewKey makes a key. One without a project is always read-only, because only the API token manages a server.
func NewKey(of ID, readOnly bool, label string) Key {
	id := keyMark + randomText(keyIDSize)
	return Key{
		ID: id, Secret: id + "_" + randomText(secretSize) + randomText(secretSize), Project: of,
		ReadOnly: readOnly || of == "", Label: label, Created: time.Now().UTC(),
	}
}

// Terms let a table of keys find those of a project.
func (k Key) Terms() []string { return []string{string(k.Project)} }

// Caller is whoever has its secret.
func (k Key) Caller() Caller {
	return Caller{Key: k.ID, Project: k.Project, SeesAll: k.Project == "", ReadOnly: k.ReadOnly}
}

// IsKeyID reports whether a text has the form of a Key's id.
func IsKeyID(text string) bool {
	random, isMarked := strings.CutPrefix(text, keyMark)
	return isMarked && len(random) == keyIDSize && isRandomText(random)
}

// KeyOfSecret is the id with which a secret begins, or "".
func KeyOfSecret(secret string) string {
	id := secret[:min(len(secret), len(keyMark)+keyIDSize)]
	if !IsKeyID(id) {
		return ""
	}
	return id
}

var issuerPattern = regexp.MustCompile(`"iss"\s*:\s*"(` + keyMark + `[a-z2-7]{12})"`)

// KeyOfToken is the id that a JWT names as its issuer, or "". It only chooses the secret that verifies the token,
// and parses no JSON, because the bearer is not authenticated. The caller has bounded the token's length.
func KeyOfToken(token string) string {
	_, rest, _ := strings.Cut(token, ".")
	encoded, _, _ := strings.Cut(rest, ".")
	claims, _ := base64.RawURLEncoding.DecodeString(strings.TrimRight(encoded, "=")) // an invalid token names no key
	if match := issuerPattern.FindSubmatch(claims); match != nil {
		return string(match[1])
	}
	return ""
}
