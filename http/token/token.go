// Package token makes and checks peer tokens: those of Phoenix.Token
// (plug_crypto 2.0), so that nodes of Fjord and Fishjam with the same secret
// accept each other's.
//
// A token is "SFMyNTY", payload and HMAC-SHA256 signature, joined by dots, the
// last two in base64. The payload is an Erlang external term: {#{peer_id =>
// Peer, room_id => Room}, SignedAtMilliseconds, MaxAgeSeconds}. A token is
// good for 24 hours, for any number of connections.
package token

import (
	"crypto/hmac"
	"crypto/pbkdf2"
	"crypto/sha256"
	"encoding/base64"
	"encoding/hex"
	"errors"
	"fmt"
	"strings"
	"sync/atomic"
	"time"
)

// MaxAge is how long a token is good.
const MaxAge = 24 * time.Hour

// Errors of Verify.
var (
	ErrInvalid = errors.New("invalid token")
	ErrExpired = errors.New("expired token")
)

const (
	header     = "SFMyNTY" // HS256 in base64
	iterations = 1000
	keyLength  = 32       // bytes
	maxToken   = 64 << 10 // bytes; ours have 200 and the room's id
)

// Claims are whose token it is.
type Claims struct {
	Room string
	Peer string
}

// Signer makes and checks the tokens of one secret, or of several while one replaces the
// others.
type Signer struct {
	key        []byte
	invitation []byte // the key of invitations
	former     atomic.Pointer[Signer]
	behind     func() bool // former signs; nil: never
}

// New derives the key from FJ_SECRET_KEY_BASE, which is both password and
// salt, as in the original.
func New(secret string) (*Signer, error) {
	key, err := pbkdf2.Key(sha256.New, secret, []byte(secret), iterations, keyLength)
	if err != nil {
		return nil, fmt.Errorf("derive the key of peer tokens: %w", err)
	}
	return &Signer{key: key, invitation: mac(key, "fjord invitation")}, nil
}

// Replacing is a Signer that accepts what former signs, too, and leaves signing to it
// while behind says that somebody who is to accept it knows no other.
func (s *Signer) Replacing(former *Signer, behind func() bool) *Signer {
	next := &Signer{key: s.key, invitation: s.invitation, behind: behind}
	next.former.Store(former)
	return next
}

// Accept makes s also accept what other has signed. It is safe while s is in use.
func (s *Signer) Accept(other *Signer) {
	for last := s; !last.former.CompareAndSwap(nil, other); {
		last = last.former.Load()
	}
}

// current is who signs now.
func (s *Signer) current() *Signer {
	if s.former.Load() != nil && s.behind != nil && s.behind() {
		return s.former.Load().current()
	}
	return s
}

// Mark names the Signer's key, without the former ones, to nodes that have to know
// whether they accept it. It does not tell the key.
func (s *Signer) Mark() string { return hex.EncodeToString(mac(s.key, "fjord mark")[:8]) }

// Marks are those of all keys that the Signer accepts.
func (s *Signer) Marks() []string {
	if s.former.Load() == nil {
		return []string{s.Mark()}
	}
	return append(s.former.Load().Marks(), s.Mark())
}

// Sign makes a token as of now.
func (s *Signer) Sign(c Claims, now time.Time) string {
	return s.current().sign(encode(c, now.UnixMilli()))
}

// SignHidden is Sign for a hidden viewer. Fishjam would show it, so it must not be able to read its token.
func (s *Signer) SignHidden(c Claims, now time.Time) string {
	return s.current().sign(encodeAs(hiddenPeerKey, c, now.UnixMilli()))
}

func (s *Signer) sign(payload []byte) string {
	signed := header + "." + base64.RawURLEncoding.EncodeToString(payload)
	return signed + "." + base64.RawURLEncoding.EncodeToString(mac(s.key, signed))
}

// Verify says whose token it is. ErrInvalid, ErrExpired. The time it takes
// does not depend on how much of a forged signature is right.
func (s *Signer) Verify(token string, now time.Time) (Claims, error) {
	p, err := s.Read(token, now)
	if p.Expired {
		return Claims{}, ErrExpired
	}
	return p.Claims, err
}

// Peer is the content of a peer token.
type Peer struct {
	Claims
	Expired bool   // it may only continue a session
	Guest   *Guest // nil: the backend has added the peer
	Signed  int64  // in Unix milliseconds
}

// Read is Verify that also returns an expired token. ErrInvalid.
func (s *Signer) Read(token string, now time.Time) (Peer, error) {
	if len(token) > maxToken { // before anything is allocated for its parts
		return Peer{}, ErrInvalid
	}
	c, err := s.verify(token, now)
	if s.former.Load() != nil && errors.Is(err, ErrInvalid) {
		return s.former.Load().Read(token, now)
	}
	return c, err
}

func (s *Signer) verify(token string, now time.Time) (Peer, error) {
	begin, rest, _ := strings.Cut(token, ".")
	body, end, whole := strings.Cut(rest, ".")
	if !whole || begin != header {
		return Peer{}, ErrInvalid
	}
	signature, err := unbase64(end)
	if err != nil || !hmac.Equal(signature, mac(s.key, begin+"."+body)) {
		return Peer{}, ErrInvalid
	}
	payload, err := unbase64(body)
	if err != nil {
		return Peer{}, ErrInvalid
	}
	c, signedAt, err := decode(payload)
	if err != nil {
		return Peer{}, ErrInvalid
	}
	c.Signed = signedAt
	c.Expired = now.UnixMilli() > signedAt+MaxAge.Milliseconds()
	return c, nil
}

func mac(key []byte, signed string) []byte {
	h := hmac.New(sha256.New, key)
	h.Write([]byte(signed))
	return h.Sum(nil)
}

// unbase64 takes padding or none.
func unbase64(text string) ([]byte, error) {
	return base64.RawURLEncoding.DecodeString(strings.TrimRight(text, "="))
}
