package sip

import (
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/emiago/sipgo/sip"
	"github.com/pion/rtp"
)

// Digits has the keys of a phone in the order of their codes (RFC 4733 §3.2).
const Digits = "0123456789*#ABCD"

// infoSignal is a key or its code in an INFO request of the type application/dtmf-relay.
var infoSignal = regexp.MustCompile(`(?im)^Signal *= *(1[0-5]|[0-9*#A-D])\s*$`)

// keys finds the digits that the far end presses.
type keys struct {
	pressed chan byte // nil: they are ignored
	// All packets of an event have one timestamp. Late ones may follow the next events.
	recent []uint32
}

// receive reports an event at the first of its packets that arrives. The far end may use the payload
// type of its own SDP or that of the offer.
func (k *keys) receive(p *rtp.Packet, from remote) {
	isEvent := from.eventType != 0 && p.PayloadType != from.payloadType && (p.PayloadType == from.eventType || p.PayloadType == typeEvent)
	if !isEvent || len(p.Payload) < 4 || int(p.Payload[0]) >= len(Digits) || slices.Contains(k.recent, p.Timestamp) {
		return
	}
	k.recent = append(k.recent[max(0, len(k.recent)-7):], p.Timestamp)
	k.press(Digits[p.Payload[0]])
}

func (k *keys) receiveInfo(m sip.Message) {
	body := string(m.Body())
	if slices.Contains(values(m, "Content-Type"), "application/dtmf") { // which has only the key
		body = "Signal=" + body
	}
	found := infoSignal.FindStringSubmatch(body)
	if found == nil {
		return
	}
	if code, err := strconv.Atoi(found[1]); err == nil {
		k.press(Digits[code])
	} else {
		k.press(strings.ToUpper(found[1])[0])
	}
}

func (k *keys) press(digit byte) {
	select {
	case k.pressed <- digit:
	default: // no hand is that fast
	}
}
