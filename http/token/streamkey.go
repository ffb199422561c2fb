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

func (s *Signer) streamKeySignature(signed string) []byte {
	return mac(mac(s.key, "fjord stream key"), signed)
}

// StreamKey signs one. It is valid for WHIP, WHEP and RTMP only.
func (s *Signer) StreamKey(c Claims) string {
	encode := base64.RawURLEncoding.EncodeToString
	signed := streamKeyPrefix + "." + encode([]byte(c.Room)) + "." + encode([]byte(c.Peer))
	return signed + "." + encode(s.current().streamKeySignature(signed))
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
