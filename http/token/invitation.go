package token

import (
	"crypto/hmac"
	"encoding/base64"
	"encoding/binary"
	"time"
)

// An invitation is in URL-safe base64: the second at which it ends, as 8 bytes,
// the room's id, and the first half of the HMAC-SHA256 of both. Links, and QR
// codes of them, want it short. Its key is derived from that of peer tokens, so
// that neither is ever taken for the other.
//
// A bound invitation has the room's life, as 8 bytes, after the id. It is signed with a third
// key, so that no node reads the life as a part of the id.
const (
	endLength       = 8
	lifeLength      = 8
	signatureLength = 16
)

// MaxInvitation is the length of the longest invitation, in bytes.
const MaxInvitation = 2048

// Invitation is what an invitation grants.
type Invitation struct {
	Room  string
	Life  int64 // see room.Lives; 0: any room with this id
	Until time.Time
}

// SignInvitation is Invite for any room with this id.
func (s *Signer) SignInvitation(room string, until time.Time) string {
	return s.Invite(Invitation{Room: room, Until: until})
}

// Invite signs an invitation, which ends at a whole second. It returns "" if the room's id is
// too long for one.
func (s *Signer) Invite(i Invitation) string {
	signed := append(binary.BigEndian.AppendUint64(nil, uint64(i.Until.Unix())), i.Room...)
	if i.Life != 0 {
		signed = binary.BigEndian.AppendUint64(signed, uint64(i.Life))
	}
	text := base64.RawURLEncoding.EncodeToString(append(signed, s.current().signature(signed, i.Life != 0)...))
	if len(text) > MaxInvitation {
		return ""
	}
	return text
}

// VerifyInvitation is ReadInvitation for a caller that needs only the room's id.
func (s *Signer) VerifyInvitation(text string, now time.Time) (room string, err error) {
	i, err := s.ReadInvitation(text, now)
	return i.Room, err
}

// ReadInvitation verifies an invitation. The caller checks its Life. ErrInvalid, ErrExpired.
func (s *Signer) ReadInvitation(text string, now time.Time) (Invitation, error) {
	if len(text) > MaxInvitation {
		return Invitation{}, ErrInvalid
	}
	b, err := base64.RawURLEncoding.DecodeString(text)
	if err != nil || len(b) < endLength+signatureLength || base64.RawURLEncoding.EncodeToString(b) != text {
		return Invitation{}, ErrInvalid
	}
	signed, signature := b[:len(b)-signatureLength], b[len(b)-signatureLength:]
	room, life := signed[endLength:], int64(0)
	switch at := len(room) - lifeLength; {
	case at >= 0 && s.signed(signed, signature, true):
		room, life = room[:at], int64(binary.BigEndian.Uint64(room[at:]))
	case !s.signed(signed, signature, false):
		return Invitation{}, ErrInvalid
	}
	end := int64(binary.BigEndian.Uint64(signed))
	if now.Unix() >= end {
		return Invitation{}, ErrExpired
	}
	return Invitation{Room: string(room), Life: life, Until: time.Unix(end, 0)}, nil
}

// signed says whether one of the keys has made a signature.
func (s *Signer) signed(text, signature []byte, bound bool) bool {
	return hmac.Equal(signature, s.signature(text, bound)) || s.former != nil && s.former.signed(text, signature, bound)
}

func (s *Signer) signature(signed []byte, bound bool) []byte {
	key := s.invitation
	if bound {
		key = mac(s.key, "fjord bound invitation")
	}
	return mac(key, string(signed))[:signatureLength]
}
