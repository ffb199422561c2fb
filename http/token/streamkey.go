package token

import (
	"crypto/hmac"
	"encoding/base64"
	"strings"
	"time"
)

// streamKeyPrefix marks a stream key, which is followed by the room, the peer and a signature,
// each in base64 and after a dot. It has no expiry: deleting the peer revokes it.
const streamKeyPrefix = "fjsk"

// publishOnly precedes the signature of a key that cannot play. That signature has a key of its own, so
// that no node takes it for one that can.
const publishOnly = ".p"

func (s *Signer) streamKeySignature(signed string) []byte {
	if strings.HasSuffix(signed, publishOnly) { // no id is one character in base64
		return mac(mac(s.key, "fjord stream key that only publishes"), signed)
	}
	return mac(mac(s.key, "fjord stream key"), signed)
}

// StreamKey signs one. It is valid for WHIP and RTMP, and with plays for WHEP.
func (s *Signer) StreamKey(c Claims, plays bool) string {
	encode := base64.RawURLEncoding.EncodeToString
	signed := streamKeyPrefix + "." + encode([]byte(c.Room)) + "." + encode([]byte(c.Peer))
	if !plays {
		signed += publishOnly
	}
	return signed + "." + encode(s.current().streamKeySignature(signed))
}

// OnlyPublishes reports whether a text that VerifyForOffer has accepted cannot play.
func OnlyPublishes(text string) bool {
	signed, _, _ := strings.CutLast(text, ".")
	return strings.HasPrefix(text, streamKeyPrefix+".") && strings.HasSuffix(signed, publishOnly)
}

// VerifyForOffer is Verify that also takes a stream key.
func (s *Signer) VerifyForOffer(text string, now time.Time) (Claims, error) {
	if len(text) > maxToken || !strings.HasPrefix(text, streamKeyPrefix+".") {
		return s.Verify(text, now)
	}
	end := strings.LastIndexByte(text, '.')
	signature, err := unbase64(text[end+1:])
	for key := s; key != nil && err == nil; key = key.former.Load() {
		if !hmac.Equal(signature, key.streamKeySignature(text[:end])) {
			continue
		}
		parts := strings.Split(text, ".")
		room, _ := unbase64(parts[1]) // as StreamKey wrote them
		peer, _ := unbase64(parts[2])
		return Claims{Room: string(room), Peer: string(peer)}, nil
	}
	return Claims{}, ErrInvalid
}
