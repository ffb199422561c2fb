package sip

import (
	"crypto/rand"
	"encoding/base64"
	"errors"
	"regexp"
	"strconv"

	"github.com/pion/rtp"
	"github.com/pion/srtp/v3"
)

// Encryption says whether a call uses SRTP, with the keys in SDP (RFC 4568).
type Encryption string

// The values of Encryption.
const (
	Plain Encryption = ""
	// AllowEncryption takes SRTP if the far end has it.
	AllowEncryption Encryption = "allow"
	// RequireEncryption also needs TLS, without which the keys would be readable.
	RequireEncryption Encryption = "require"
)

const (
	suite        = "AES_CM_128_HMAC_SHA1_80"
	keySize      = 16
	saltSize     = 14
	replayWindow = 256
	// maxSources bounds the SSRCs for which one key of the far end keeps state.
	maxSources = 256
)

var (
	errPlain      = errors.New("no SRTP, which the trunk requires")
	errNoKey      = errors.New("no SRTP key for " + suite)
	errIndexReuse = errors.New("an SRTP key would protect one packet index twice")
	errSources    = errors.New("too many SSRCs")

	// cryptoLine matches an attribute with one key, and only the session parameters that may be ignored
	// (RFC 4568 §9.1). Its groups are the tag, the key, and the value and the length of the MKI.
	cryptoLine = regexp.MustCompile(`^(\d{1,9})\s+(?i:` + suite + `\s+inline):([A-Za-z0-9+/]{40})(?:\|(?:2\^)?\d+)?(?:\|(\d{1,19}):(\d{1,3}))?(?:\s+(?:WSH=\d+|-\S+))*$`)
)

// masterKey is one of the far end. Its zero value stands for plain RTP.
type masterKey struct {
	secret string // with the salt
	mki    string
}

// chooseKey takes the first usable one of the values of a=crypto.
func chooseKey(lines []string) (tag string, key masterKey) {
	for _, line := range lines {
		found := cryptoLine.FindStringSubmatch(line)
		if found == nil {
			continue
		}
		secret, _ := base64.StdEncoding.DecodeString(found[2]) // the pattern has checked all three
		value, _ := strconv.ParseUint(found[3], 10, 64)
		size, _ := strconv.Atoi(found[4])
		mki := make([]byte, min(size, 128))
		for i := len(mki) - 1; i >= 0; i-- {
			mki[i], value = byte(value), value>>8
		}
		if value == 0 && size == len(mki) {
			return found[1], masterKey{string(secret), string(mki)}
		}
	}
	return "", key
}

func newContext(secret []byte, options ...srtp.ContextOption) *srtp.Context {
	c, err := srtp.CreateContext(secret[:keySize], secret[keySize:], srtp.ProtectionProfileAes128CmHmacSha1_80, options...)
	if err != nil {
		panic(err) // the profile and the sizes are constant
	}
	return c
}

// sealer is a key of this end with its packet indexes. They are created together and never reset, so the
// key protects no index twice, however often SDP repeats it. nil sends plain packets. line.mu guards it.
type sealer struct {
	inline  string // the key as in SDP
	context *srtp.Context
	used    bool
	latest  uint16 // sequence number
}

func newSealer() *sealer {
	secret := make([]byte, keySize+saltSize)
	_, _ = rand.Read(secret) // it never fails
	return &sealer{inline: base64.StdEncoding.EncodeToString(secret), context: newContext(secret)}
}

func (s *sealer) rtp(p rtp.Packet) ([]byte, error) {
	data, err := p.Marshal()
	if s == nil || err != nil {
		return data, err
	}
	if s.used && int16(p.SequenceNumber-s.latest) <= 0 {
		return nil, errIndexReuse
	}
	s.used, s.latest = true, p.SequenceNumber
	return s.context.EncryptRTP(nil, data, nil)
}

func (s *sealer) rtcp(data []byte) ([]byte, error) {
	if s == nil {
		return data, nil
	}
	return s.context.EncryptRTCP(nil, data, nil)
}

// opener authenticates and decrypts the far end's packets. nil takes plain ones. line.mu guards it.
type opener struct {
	context *srtp.Context
	sources map[string]bool
}

func newOpener(key masterKey) *opener {
	if key.secret == "" {
		return nil
	}
	options := []srtp.ContextOption{srtp.SRTPReplayProtection(replayWindow), srtp.SRTCPReplayProtection(replayWindow)}
	if key.mki != "" {
		options = append(options, srtp.MasterKeyIndicator([]byte(key.mki)))
	}
	return &opener{context: newContext([]byte(key.secret), options...), sources: map[string]bool{}}
}

// open takes RTP or RTCP.
func (o *opener) open(data []byte) (plain []byte, err error) {
	if o == nil {
		return data, nil
	}
	if len(data) < 12 {
		return nil, errors.New("the packet is too short")
	}
	ssrc := string(data[8:12])
	if isRTCP(data) {
		ssrc = string(data[4:8])
	}
	switch {
	case len(o.sources) == maxSources && !o.sources[ssrc]:
		return nil, errSources
	case isRTCP(data):
		plain, err = o.context.DecryptRTCP(nil, data, nil)
	default:
		plain, err = o.context.DecryptRTP(nil, data, nil)
	}
	if err == nil {
		o.sources[ssrc] = true
	}
	return plain, err
}
