package sip

import (
	"crypto/rand"
	"errors"
	"slices"
	"strings"

	"github.com/emiago/sipgo/sip"
)

// mayDialPlain reports whether the call offers SRTP without requiring it.
func (c *call) mayDialPlain() bool { return c.sdp.encryption == AllowEncryption && c.sdp.sealer != nil }

// dialPlain repeats the call with an offer of plain RTP.
func (c *call) dialPlain(failure error) {
	c.sdp.offerSRTP(false)
	clear(c.early)
	c.dial(failure)
}

// mayRefuseSRTP reports whether a plain offer could succeed after a refusal. Providers do not agree on a
// status for that, so any counts that comes before the phone rings and does not name another cause.
// A 503 counts only when the other servers have failed too, see call.unavailable.
func mayRefuseSRTP(status int, ringing bool) bool {
	ofTheOffer, ofAnotherCause := []int{415, 488, 606}, []int{401, 404, 407, 408, 486, 487, 503, 600}
	return slices.Contains(ofTheOffer, status) || !ringing && status >= sip.StatusBadRequest && !slices.Contains(ofAnotherCause, status)
}

// declinesSRTP reports whether a 2xx has no audio stream that fits the offer, as with port 0 (RFC 3264 §6).
func (c *call) declinesSRTP(r *sip.Response) bool {
	_, err := c.sdp.readAnswer(r)
	return c.mayDialPlain() && (errors.Is(err, errNoCodec) || errors.Is(err, errNoKey))
}

// replaceDialog hangs up, and dials again with plain RTP. The new tag keeps the two dialogs apart.
func (c *call) replaceDialog(d *dialog) {
	c.bye(d)
	earlier := c.tag
	c.tag = rand.Text()
	c.from = strings.TrimSuffix(c.from, earlier) + c.tag
	c.dialPlain(errNoCodec)
}
