package sip

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/emiago/sipgo/sip"

	"github.com/fjord-media/fjord/internal/component"
)

// maxResponses is how many responses a call keeps for retransmitted requests.
const maxResponses = 16

// server is a call's state for the far end's requests.
type server struct {
	sequences map[string]uint32 // the latest CSeq, by the far end's tag
	responses []sentResponse

	// The response to a re-INVITE is retransmitted until the ACK with this CSeq arrives.
	unacknowledged  uint32
	resend, timeout *timer
	offered         bool // that response has an offer, so the ACK has the answer
}

type sentResponse struct {
	key  string
	data []byte
}

// reply is a final response.
type reply struct {
	status  int
	sdp     []byte
	headers []sip.Header
	cause   string // of a refusal, for the log
}

// serve handles a request with the call's Call-ID.
func (c *call) serve(m *sip.Request, from link) {
	s := &c.server
	if c.sdp.encryption == RequireEncryption && from.transport != overTLS { // the response could have the key
		if !m.IsAck() {
			_ = c.agent.send(from, encodeResponse(m, sip.StatusForbidden, nil)) // it retransmits
		}
		return
	}
	if c.incoming != nil && tagOf(m.To().Params) == "" {
		c.serveInitial(m, from)
		return
	}
	if c.owns(m) && m.Method != sip.BYE {
		c.adopt(from)
		c.confirm()
	}
	if m.IsAck() {
		if c.owns(m) {
			c.onAck(m)
		}
		return
	}
	key := fmt.Sprint(m.Via().Params.GetOr("branch", ""), m.Method, m.CSeq().SeqNo)
	if i := slices.IndexFunc(s.responses, func(r sentResponse) bool { return r.key == key }); i >= 0 {
		_ = c.agent.send(from, s.responses[i].data) // it retransmits
		return
	}
	r := c.respond(m, from)
	data := encodeResponse(m, r.status, r.sdp, r.headers...)
	s.responses = append(s.responses[max(0, len(s.responses)+1-maxResponses):], sentResponse{key, data})
	_ = c.agent.send(from, data)                  // likewise
	if m.IsInvite() && r.status == sip.StatusOK { // RFC 3261 §13.3.1.4
		c.awaitAck(m, from, data)
	}
}

// awaitAck retransmits the final response to an INVITE.
func (c *call) awaitAck(m *sip.Request, from link, response []byte) {
	s := &c.server
	s.stopResending()
	s.unacknowledged, s.offered = m.CSeq().SeqNo, len(sdpOf(m)) == 0
	s.resend = c.retransmit(from, response, t2)
	s.timeout = c.after(transactionTimeout, func() {
		s.stopResending()
		c.end(component.CallSessionTimeout, errors.New("no ACK for an INVITE"))
	})
}

func (s *server) stopResending() {
	s.resend.stop()
	s.timeout.stop()
	s.offered = false
}

// owns reports whether a request is in the call's dialog, or in an early one before the answer.
func (c *call) owns(m *sip.Request) bool {
	return tagOf(m.To().Params) == c.tag && (c.dialog == nil || tagOf(m.From().Params) == c.dialog.tag)
}

func (c *call) respond(m *sip.Request, from link) reply {
	switch {
	case !c.owns(m), c.ended && m.Method != sip.BYE:
		return reply{status: sip.StatusCallTransactionDoesNotExists}
	case m.IsCancel(): // its INVITE already has a final response
		return reply{status: sip.StatusOK}
	case !c.server.inOrder(m):
		return reply{status: sip.StatusInternalServerError}
	case m.Method == sip.BYE:
		var cause error
		if reason := m.GetHeader("Reason"); reason != nil { // RFC 3326
			cause = fmt.Errorf("%.200s", reason.Value())
		}
		c.end(component.CallRemoteHangup, cause)
		return reply{status: sip.StatusOK}
	}
	if r, refused := refusalOfExtensions(m); refused {
		return r
	}
	switch m.Method {
	case sip.INVITE, sip.UPDATE:
		return c.modify(m, from)
	case sip.INFO:
		c.line.keys.receiveInfo(m)
	case sip.NOTIFY:
		c.onNotify(m)
	case sip.OPTIONS:
	default: // also REFER: the far end cannot make this node dial
		return reply{status: sip.StatusMethodNotAllowed}
	}
	return reply{status: sip.StatusOK}
}

func refusalOfExtensions(m *sip.Request) (_ reply, refused bool) {
	unknown := slices.DeleteFunc(values(m, "Require"), func(option string) bool { return option == "timer" })
	return reply{status: sip.StatusBadExtension, cause: "it requires an unsupported extension", headers: []sip.Header{sip.NewHeader("Unsupported", strings.Join(unknown, ", "))}}, len(unknown) > 0
}

// refusalOfOffer is for an INVITE or an UPDATE.
func refusalOfOffer(m *sip.Request, e Encryption) (_ reply, refused bool) {
	if r, refused := refusalOfExtensions(m); refused {
		return r, true
	}
	if _, err := parseDescription(sdpOf(m), e); err != nil && !errors.Is(err, errNoSDP) {
		return reply{status: sip.StatusNotAcceptableHere, cause: "its offer has " + err.Error(), headers: []sip.Header{sip.NewHeader("Warning", fmt.Sprintf("305 fjord %q", err))}}, true
	}
	if intervalTooSmall(m) {
		return reply{status: statusIntervalTooSmall, cause: "its session interval is below 90 s", headers: []sip.Header{sip.NewHeader("Min-SE", formatSeconds(minSessionInterval))}}, true
	}
	return reply{}, false
}

// inOrder records a request's CSeq unless it is older than the latest (RFC 3261 §12.2.2).
func (s *server) inOrder(m *sip.Request) bool {
	tag := tagOf(m.From().Params)
	if m.CSeq().SeqNo < s.sequences[tag] {
		return false
	}
	if s.sequences == nil || len(s.sequences) == maxDialogs {
		s.sequences = map[string]uint32{}
	}
	s.sequences[tag] = m.CSeq().SeqNo
	return true
}

// modify handles a re-INVITE (RFC 3261 §14.2) or an UPDATE (RFC 3311). A refused one changes nothing.
func (c *call) modify(m *sip.Request, from link) reply {
	offer, err := c.sdp.readOffer(m)
	hasOffer := !errors.Is(err, errNoSDP)
	offering := c.server.offered || c.session.refresh != nil && c.session.refresh.isInvite()
	if c.dialog == nil && (m.IsInvite() || c.incoming != nil) || offering && (hasOffer || m.IsInvite()) {
		return reply{status: sip.StatusRequestPending}
	}
	if r, refused := refusalOfOffer(m, c.sdp.encryption); refused {
		return r
	}
	r := reply{status: sip.StatusOK}
	if hasOffer {
		r.sdp = c.sdp.answer(offer)
		c.line.setRemote(c.sdp.agreed(offer))
	} else if m.IsInvite() {
		r.sdp = c.sdp.offer()
	}
	if c.dialog != nil {
		c.dialog.retarget(m.Contact())
		r.headers, from = c.sessionRequested(m), c.dialog.link
	} else if hasOffer && len(c.early) < maxDialogs {
		c.early[tagOf(m.From().Params)] = offer
	}
	r.headers = append(r.headers, sip.NewHeader("Contact", c.contact(from)))
	return r
}

func (c *call) onAck(m *sip.Request) {
	s := &c.server
	if m.CSeq().SeqNo != s.unacknowledged {
		return
	}
	offered := s.offered
	s.stopResending()
	if offered && !c.ended {
		c.acceptAnswer(m)
	}
}

// acceptAnswer applies the answer to an offer within the call. An answer cannot be refused, so an
// unusable one ends the call. Without one the audio continues as it is.
func (c *call) acceptAnswer(m sip.Message) {
	switch answer, err := c.sdp.readAnswer(m); {
	case err == nil:
		c.line.setRemote(c.sdp.agreed(answer))
	case !errors.Is(err, errNoSDP):
		c.end(component.CallFailed, fmt.Errorf("the phone's answer: %w", err))
	}
}
