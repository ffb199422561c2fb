package token

import (
	"crypto/hmac"
	"encoding/base64"
	"encoding/binary"
	"time"
)

// The signature of a URL is in URL-safe base64: the second at which it expires as 8 bytes, a scope that
// is not 0 as 8 more, and the first half of the HMAC-SHA256 of those and the resource. It does not contain
// the resource, which the rest of the URL names.
const (
	expiryLength = 8
	scopeLength  = 8
	urlMACLength = 16
)

// urlEncoding is strict, so that a signature has only one spelling.
var urlEncoding = base64.RawURLEncoding.Strict()

// URLGrant is what the signature of a URL says.
type URLGrant struct {
	Until time.Time // in whole seconds
	// Scope restricts a resource whose path outlasts what was granted. It is the room's life for a stream, the
	// negated id of one stored stream, or the edition of the room's links for a host's download. 0: no restriction.
	Scope int64
}

// SignURL signs access to a resource, given as the segments of its path.
func (s *Signer) SignURL(g URLGrant, resource ...string) string {
	grant := binary.BigEndian.AppendUint64(nil, uint64(g.Until.Unix()))
	if g.Scope != 0 {
		grant = binary.BigEndian.AppendUint64(grant, uint64(g.Scope))
	}
	return urlEncoding.EncodeToString(append(grant, s.current().urlMAC(grant, resource)...))
}

// VerifyURL checks that a signature is for a resource. ErrInvalid, and ErrExpired with the grant.
func (s *Signer) VerifyURL(signature string, now time.Time, resource ...string) (URLGrant, error) {
	size := urlEncoding.DecodedLen(len(signature))
	scoped := size == expiryLength+scopeLength+urlMACLength
	knownSize := scoped || size == expiryLength+urlMACLength
	if !knownSize || len(signature) != urlEncoding.EncodedLen(size) {
		return URLGrant{}, ErrInvalid
	}
	b, err := urlEncoding.DecodeString(signature)
	if err != nil || len(b) != size {
		return URLGrant{}, ErrInvalid
	}

	grant, sum := b[:size-urlMACLength], b[size-urlMACLength:]
	g := URLGrant{Until: time.Unix(int64(binary.BigEndian.Uint64(grant)), 0).UTC()}
	if scoped {
		g.Scope = int64(binary.BigEndian.Uint64(grant[expiryLength:]))
	}

	for key := s; key != nil; key = key.former.Load() {
		if !hmac.Equal(sum, key.urlMAC(grant, resource)) {
			continue
		}
		if !now.Before(g.Until) {
			return g, ErrExpired
		}
		return g, nil
	}
	return URLGrant{}, ErrInvalid
}

// urlMAC uses a key of its own for each form, so that no token or invitation is ever a valid signature, and no scope
// passes for the start of a resource. Each segment has its length in front, so that no two resources sign the same bytes.
func (s *Signer) urlMAC(grant []byte, resource []string) []byte {
	purpose := "fjord signed URL"
	if len(grant) > expiryLength {
		purpose = "fjord signed URL with a scope"
	}

	signed := append([]byte(nil), grant...)
	for _, segment := range resource {
		signed = append(binary.AppendUvarint(signed, uint64(len(segment))), segment...)
	}
	return mac(mac(s.key, purpose), string(signed))[:urlMACLength]
}
