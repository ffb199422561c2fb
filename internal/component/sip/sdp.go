package sip

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"mime"
	"mime/multipart"
	"net/netip"
	"strconv"
	"strings"

	"github.com/emiago/sipgo/sip"
)

// Payload types: the static ones of RFC 3551 §6, and the one offered for telephone-event.
const (
	typeMulaw = 0
	typeAlaw  = 8
	typeEvent = 101
)

const (
	plainProfile  = "RTP/AVP"
	secureProfile = "RTP/SAVP"
)

// maxSections bounds the m= lines that an answer repeats.
const maxSections = 16

var (
	errNoSDP     = errors.New("no SDP")
	errNoCodec   = errors.New("no RTP/AVP audio in PCMA or PCMU")
	errNoAddress = errors.New("no IPv4 address for audio")
)

// remote is what the far end's SDP says about its audio.
type remote struct {
	rtp, rtcp       netip.AddrPort
	payloadType     uint8
	mulaw           bool
	eventType       uint8 // 0: it takes no telephone-event
	sends, receives bool
	key             masterKey
	sealer          *sealer // of this end, with a key
}

// description is the far end's offer or answer.
type description struct {
	remote
	// before and after are its other m= lines, with port 0. They keep their places (RFC 3264 §6, §8).
	before, after string
	profile       string
	tag           string // of its a=crypto
}

// section is the session level of SDP, or one m= line with its attributes.
type section struct {
	media              []string // the fields of the m= line
	address, direction string
	rtcp               []string          // the fields of a=rtcp
	crypto             []string          // the values of a=crypto
	encodings          map[string]string // by payload type
}

// sdpOf returns a message's SDP, which gateways may wrap in a multipart body (RFC 5621).
func sdpOf(m sip.Message) []byte {
	kind, parameters := "application/sdp", map[string]string(nil)
	if h := m.GetHeaders("Content-Type"); len(h) > 0 {
		kind, parameters, _ = mime.ParseMediaType(h[0].Value())
	}
	if kind == "application/sdp" {
		return bytes.TrimSpace(m.Body())
	}
	for parts := multipart.NewReader(bytes.NewReader(m.Body()), parameters["boundary"]); ; {
		part, err := parts.NextPart()
		if err != nil {
			return nil
		}
		if kind, _, _ := mime.ParseMediaType(part.Header.Get("Content-Type")); kind == "application/sdp" {
			text, _ := io.ReadAll(part) // of a body in memory
			return text
		}
	}
}

// readSections ignores the order of lines and those that it does not need. A strict parser would
// refuse what many gateways send.
func readSections(text []byte) []*section {
	sections := []*section{{encodings: map[string]string{}}}
	for line := range strings.Lines(string(text)) {
		s := sections[len(sections)-1]
		kind, value, _ := strings.Cut(strings.TrimSpace(line), "=")
		name, argument, _ := strings.Cut(value, ":")
		switch fields, arguments := strings.Fields(value), strings.Fields(argument); {
		case kind == "m" && (len(fields) < 4 || len(sections) > maxSections):
			return sections
		case kind == "m":
			sections = append(sections, &section{
				media: fields, address: sections[0].address, direction: sections[0].direction,
				encodings: map[string]string{"0": "pcmu/8000", "8": "pcma/8000"},
			})
		case kind == "c" && len(fields) == 3:
			s.address, _, _ = strings.Cut(fields[2], "/")
		case kind != "a":
		case value == "sendrecv", value == "sendonly", value == "recvonly", value == "inactive":
			s.direction = value
		case name == "crypto":
			s.crypto = append(s.crypto, argument)
		case name == "rtcp":
			s.rtcp = arguments
		case name == "rtpmap" && len(arguments) == 2:
			s.encodings[arguments[0]] = strings.TrimSuffix(strings.ToLower(arguments[1]), "/1")
		}
	}
	return sections
}

// parseDescription chooses the first audio stream that can be used.
func parseDescription(text []byte, e Encryption) (d description, err error) {
	if len(text) == 0 {
		return d, errNoSDP
	}
	err = errNoCodec
	for _, s := range readSections(text)[1:] {
		rejected := fmt.Sprintf("m=%s 0 %s %s\r\n", s.media[0], s.media[2], s.media[3])
		if err == nil {
			d.after += rejected
		} else if err = d.take(s, e); err != nil {
			d.before += rejected
		}
	}
	return d, err
}

// take also uses a key in RTP/AVP, with which a phone offers SRTP as an option (RFC 8643).
func (d *description) take(s *section, e Encryption) (err error) {
	d.profile, d.tag = s.media[2], ""
	if d.profile != plainProfile && (d.profile != secureProfile || e == Plain) {
		return errNoCodec
	}
	if d.remote, err = s.audio(); err != nil || e == Plain {
		return err
	}
	d.tag, d.key = chooseKey(s.crypto)
	switch {
	case d.tag != "":
		return nil
	case d.profile == secureProfile:
		return errNoKey
	case e == RequireEncryption:
		return errPlain
	}
	return nil
}

func (s *section) audio() (r remote, err error) {
	first, _, _ := strings.Cut(s.media[1], "/")
	port, err := strconv.ParseUint(first, 10, 16)
	if err != nil || port == 0 || s.media[0] != "audio" {
		return r, errNoCodec
	}
	found := false
	for _, format := range s.media[3:] {
		n, err := strconv.ParseUint(format, 10, 7)
		switch encoding := s.encodings[format]; {
		case err != nil:
		case !found && (encoding == "pcmu/8000" || encoding == "pcma/8000"):
			found, r.payloadType, r.mulaw = true, uint8(n), encoding == "pcmu/8000"
		case encoding == "telephone-event/8000":
			r.eventType = cmp.Or(r.eventType, uint8(n))
		}
	}
	if !found {
		return r, errNoCodec
	}
	ip, err := netip.ParseAddr(s.address)
	if err != nil || !ip.Is4() || ip.IsMulticast() {
		return r, errNoAddress
	}
	r.rtp = netip.AddrPortFrom(ip, uint16(port))
	r.rtcp = s.rtcpAddress(r.rtp)
	r.sends = s.direction != "recvonly" && s.direction != "inactive"
	r.receives = s.direction != "sendonly" && s.direction != "inactive" && !ip.IsUnspecified() // RFC 3264 §8.4
	return r, nil
}

// rtcpAddress follows a=rtcp (RFC 3605).
func (s *section) rtcpAddress(rtp netip.AddrPort) netip.AddrPort {
	ip, port := rtp.Addr(), rtp.Port()+1
	if len(s.rtcp) > 0 {
		if n, err := strconv.ParseUint(s.rtcp[0], 10, 16); err == nil {
			port = uint16(n)
		}
		if given, err := netip.ParseAddr(s.rtcp[len(s.rtcp)-1]); err == nil && given.Is4() && !given.IsMulticast() && !ip.IsUnspecified() {
			ip = given
		}
	}
	return netip.AddrPortFrom(ip, port)
}

// negotiation writes this end's offers and answers (RFC 3264).
type negotiation struct {
	ip            string
	port          int
	id, version   uint32
	eventType     uint8
	before, after string // as in description
	media         string // the latest m= sections

	encryption   Encryption
	profile, tag string  // as in description
	sealer       *sealer // nil: the latest offer or answer has no key
	far          remote  // of the latest agreement with a key
}

func newNegotiation(ip string, port int) negotiation {
	return negotiation{ip: ip, port: port, id: rand.Uint32() >> 1, eventType: typeEvent, profile: plainProfile}
}

// offerSRTP chooses the kind of the next offers.
func (n *negotiation) offerSRTP(secure bool) {
	n.profile, n.tag, n.sealer = plainProfile, "", nil
	if secure {
		n.profile, n.tag, n.sealer = secureProfile, "1", newSealer()
	}
}

func (n *negotiation) readOffer(m sip.Message) (description, error) {
	return parseDescription(sdpOf(m), n.encryption)
}

func (n *negotiation) readAnswer(m sip.Message) (description, error) {
	if n.sealer == nil {
		return parseDescription(sdpOf(m), Plain)
	}
	return n.readOffer(m)
}

// agreed configures a line for an answer, or for an offer that this end has answered.
func (n *negotiation) agreed(d description) remote {
	if d.tag != "" {
		d.sealer, n.far = n.sealer, d.remote
	}
	return d.remote
}

// offer has all codecs and both directions, whatever was negotiated before (RFC 3261 §14.2).
func (n *negotiation) offer() []byte {
	return n.describe("sendrecv", n.eventType, format{typeAlaw, "PCMA"}, format{typeMulaw, "PCMU"})
}

func (n *negotiation) answer(offer description) []byte {
	n.before, n.after, n.eventType = offer.before, offer.after, cmp.Or(offer.eventType, n.eventType)
	// Another address and key mean another device, which cannot know the rollover counter (RFC 4568 §7.1.4).
	replaced := offer.key != n.far.key && offer.rtp != n.far.rtp && !offer.rtp.Addr().IsUnspecified()
	n.profile, n.tag = offer.profile, offer.tag
	if offer.tag == "" {
		n.sealer = nil
	} else if n.sealer == nil || replaced {
		n.sealer = newSealer()
	}
	codec := format{offer.payloadType, "PCMA"}
	if offer.mulaw {
		codec.name = "PCMU"
	}
	direction := "inactive"
	switch {
	case offer.sends && offer.receives:
		direction = "sendrecv"
	case offer.sends:
		direction = "recvonly"
	case offer.receives:
		direction = "sendonly"
	}
	return n.describe(direction, offer.eventType, codec)
}

type format struct {
	payloadType uint8
	name        string
}

// describe raises the version only if the description changes (RFC 3264 §8).
func (n *negotiation) describe(direction string, eventType uint8, formats ...format) []byte {
	var types, attributes string
	if eventType != 0 {
		formats = append(formats, format{eventType, "telephone-event"})
	}
	for _, f := range formats {
		types += fmt.Sprint(" ", f.payloadType)
		attributes += fmt.Sprintf("a=rtpmap:%d %s/8000\r\n", f.payloadType, f.name)
	}
	if eventType != 0 {
		attributes += fmt.Sprintf("a=fmtp:%d 0-15\r\n", eventType)
	}
	if n.sealer != nil {
		attributes += fmt.Sprintf("a=crypto:%s %s inline:%s\r\n", n.tag, suite, n.sealer.inline)
	}
	media := fmt.Sprintf("%sm=audio %d %s%s\r\n%sa=ptime:20\r\na=%s\r\n%s", n.before, n.port, n.profile, types, attributes, direction, n.after)
	if media != n.media {
		n.media = media
		n.version++
	}
	return n.current()
}

// current is the latest offer or answer.
func (n *negotiation) current() []byte {
	return fmt.Appendf(nil, "v=0\r\no=- %d %d IN IP4 %s\r\ns=-\r\nc=IN IP4 %[3]s\r\nt=0 0\r\n%s", n.id, n.version, n.ip, n.media)
}
