package token

import (
	"crypto/hmac"
	"encoding/base64"
	"encoding/binary"
	"time"
)

// The signature of a URL is in URL-safe base64: the second at which it expires, as 8 bytes, and
// the first half of the HMAC-SHA256 of that and the resource. It does not contain the resource,
// which the rest of the URL names.
const (
	expiryLength = 8
	urlMACLength = 16
)

// SignURL signs access to a resource, given as the segments of its path, until a second.
func (s *Signer) SignURL(until time.Time, resource ...string) string {
	expiry := binary.BigEndian.AppendUint64(nil, uint64(until.Unix()))
	return base64.RawURLEncoding.EncodeToString(append(expiry, s.current().urlMAC(expiry, resource)...))
}

// VerifyURL checks that a signature is for a resource, and returns when it expires.
// ErrInvalid, ErrExpired.
func (s *Signer) VerifyURL(signature string, now time.Time, resource ...string) (until time.Time, err error) {
	if len(signature) != base64.RawURLEncoding.EncodedLen(expiryLength+urlMACLength) {
		return time.Time{}, ErrInvalid
	}
	b, err := base64.RawURLEncoding.DecodeString(signature)
	if err != nil || len(b) != expiryLength+urlMACLength {
		return time.Time{}, ErrInvalid
	}
	expiry, sum := b[:expiryLength], b[expiryLength:]
	for key := s; key != nil; key = key.former.Load() {
		if !hmac.Equal(sum, key.urlMAC(expiry, resource)) {
			continue
		}
		if until = time.Unix(int64(binary.BigEndian.Uint64(expiry)), 0).UTC(); !now.Before(until) {
			return until, ErrExpired
		}
		return until, nil
	}
	return time.Time{}, ErrInvalid
}

// urlMAC uses a key of its own, so that no token or invitation is ever a valid signature. Each
// segment has its length in front, so that no two resources sign the same bytes.
func (s *Signer) urlMAC(expiry []byte, resource []string) []byte {
	signed := append([]byte(nil), expiry...)
	for _, segment := range resource {
		signed = append(binary.AppendUvarint(signed, uint64(len(segment))), segment...)
	}
	return mac(mac(s.key, "fjord signed URL"), string(signed))[:urlMACLength]
}
