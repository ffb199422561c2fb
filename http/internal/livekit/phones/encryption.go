package phones

import (
	"slices"

	"github.com/fjord-media/fjord/http/internal/livekit/twirp"
	"github.com/fjord-media/fjord/internal/component/sip"
	"github.com/fjord-media/fjord/internal/wire/livekit/lkpb"
)

// encryptions are in the order of lkpb.SIPMediaEncryption.
var encryptions = [...]sip.Encryption{sip.Plain, sip.AllowEncryption, sip.RequireEncryption}

// mediaSettings is a message with both of LiveKit's fields for encryption.
type mediaSettings interface {
	GetMediaEncryption() lkpb.SIPMediaEncryption
	GetMedia() *lkpb.SIPMediaConfig
}

// encryptionOf takes the stricter of the two.
func encryptionOf(m mediaSettings) sip.Encryption {
	e := max(m.GetMediaEncryption(), m.GetMedia().GetEncryption())
	if e < 0 || int(e) >= len(encryptions) {
		return sip.Encryption(e.String()) // which the service refuses
	}
	return encryptions[e]
}

func describeEncryption(e sip.Encryption) lkpb.SIPMediaEncryption {
	return lkpb.SIPMediaEncryption(slices.Index(encryptions[:], e))
}

// updateEncryption changes it only if the update has one of the two fields.
func updateEncryption(e *sip.Encryption, given *lkpb.SIPMediaEncryption, u mediaSettings) {
	if given != nil || u.GetMedia() != nil && u.GetMedia().Encryption != nil {
		*e = encryptionOf(u)
	}
}

// checkRuleEncryption refuses a rule that allows or requires SRTP. A call is answered before its PIN chooses a rule.
func checkRuleEncryption(m mediaSettings) error {
	if encryptionOf(m) != sip.Plain {
		return twirp.Errorf(twirp.Unimplemented, "a dispatch rule cannot allow or require encryption: set media_encryption on its trunk")
	}
	return nil
}
