package jsep

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/pion/sdp/v3"
)

// Direction is who sends on an m-line, from the view of whose description it is.
type Direction string

// The directions that are used; sendrecv is taken for sendonly, because few clients
// mean it. See Line.Duplex.
const (
	SendOnly Direction = "sendonly"
	RecvOnly Direction = "recvonly"
	Inactive Direction = "inactive"
)

// Offer is what matters of a client's offer.
type Offer struct {
	Fragment, Password string // ICE
	Fingerprint        string // "sha-256 AA:…"
	Passive            bool   // it insists on being the DTLS server (RFC 8842 §5)
	AllowMixed         bool
	Bundled            bool // it has a BUNDLE group
	Lines              []Line
	// AcceptPlayoutDelay is set by the caller. The answer then accepts ExtPlayoutDelay.
	AcceptPlayoutDelay bool
}

// Line is one m-line of an offer.
type Line struct {
	Mid        string // empty only if rejected
	Kind       string // "audio", "video" or whatever else was offered
	Protocol   string
	Rejected   bool // stopped for good, or of no use to us: answered with port 0
	Unbundled  bool // Rejected, because it needs a connection of its own
	Direction  Direction
	Duplex     bool // it says sendrecv
	Formats    []string
	Codecs     []Codec // without repair and redundancy
	Extensions map[string]uint8
	RIDs       []string // that the client sends, in order
	RIDSizes   []int    // for each, the area or else the bitrate that it declares; 0: neither
	SSRC, RTX  uint32   // declared ones, 0: none
	SmallRTCP  bool     // rtcp-rsize
	Track      string   // the track id of its msid
}

// Codec is one payload type.
type Codec struct {
	PayloadType uint8
	Name        string // as offered
	ClockRate   int
	Channels    string // "2", "" for one
	FMTP        string
	RTX         uint8 // payload type of retransmissions, 0: none
	RED         uint8 // payload type of redundant audio (RFC 2198), 0: none
	Feedback    []string
}

// ParseOffer reads an offer. What is odd about one m-line costs no more than that
// m-line. Errors: ErrMalformed, ErrTooMany.
func ParseOffer(text string) (Offer, error) {
	var d sdp.SessionDescription
	if err := d.UnmarshalString(text); err != nil {
		return Offer{}, fmt.Errorf("%w: %w", ErrMalformed, err)
	}
	if len(d.MediaDescriptions) == 0 {
		return Offer{}, fmt.Errorf("%w: no m-line", ErrMalformed)
	}
	if len(d.MediaDescriptions) > MaxLines {
		return Offer{}, fmt.Errorf("%w: %d", ErrTooMany, len(d.MediaDescriptions))
	}
	detach(&d)
	o := Offer{AllowMixed: has(d.Attributes, "extmap-allow-mixed")}
	o.transport(d.Attributes)
	mids := map[string]bool{}
	for _, m := range d.MediaDescriptions {
		l := parseLine(m)
		if l.Mid == "" || len(l.Mid) > maxMid || mids[l.Mid] {
			l.Mid, l.Rejected = "", true // Firefox once left the mid off what it had rejected
		}
		mids[l.Mid] = true
		o.AllowMixed = o.AllowMixed || has(m.Attributes, "extmap-allow-mixed")
		o.Lines = append(o.Lines, l)
	}
	o.bundle(d.Attributes)
	for _, rejected := range []bool{false, true} { // what is rejected may carry old credentials
		for i, m := range d.MediaDescriptions {
			if o.Lines[i].Rejected == rejected {
				o.transport(m.Attributes)
			}
		}
	}
	return o, nil
}

// detach copies the strings of a description. They are parts of its text, so a kept ICE fragment or
// mid would keep the whole offer in memory.
func detach(d *sdp.SessionDescription) {
	attributes := func(list []sdp.Attribute) {
		for i, a := range list {
			list[i] = sdp.Attribute{Key: strings.Clone(a.Key), Value: strings.Clone(a.Value)}
		}
	}
	attributes(d.Attributes)
	for _, m := range d.MediaDescriptions {
		attributes(m.Attributes)
		m.MediaName.Media = strings.Clone(m.MediaName.Media)
		for i, format := range m.MediaName.Formats {
			m.MediaName.Formats[i] = strings.Clone(format)
		}
	}
}

// bundle rejects what would need a connection of its own: there is one for each
// client. That is all but the first m-line of an offer without BUNDLE, and what
// stands outside of the group of one that has it (RFC 8843 §7.3).
func (o *Offer) bundle(list []sdp.Attribute) {
	var group []string
	for _, a := range list {
		if members := strings.Fields(a.Value); a.Key == "group" && len(members) > 0 && members[0] == "BUNDLE" {
			group, o.Bundled = members[1:], true
			break
		}
	}
	if !o.Bundled {
		if first := slices.IndexFunc(o.Lines, func(l Line) bool { return !l.refused() }); first >= 0 {
			group = []string{o.Lines[first].Mid}
		}
	}
	in := map[string]bool{}
	for _, mid := range group {
		in[mid] = true
	}
	for i := range o.Lines {
		l := &o.Lines[i]
		l.Unbundled = !l.Rejected && !in[l.Mid]
		l.Rejected = l.Rejected || l.Unbundled
	}
}

// transport takes the first of each attribute: with BUNDLE all are the same. Of
// several fingerprints (RFC 8122 §5) it takes the one that we can check.
func (o *Offer) transport(list []sdp.Attribute) {
	for _, a := range list {
		switch {
		case a.Key == "ice-ufrag" && o.Fragment == "":
			o.Fragment = a.Value
		case a.Key == "setup" && a.Value == "passive":
			o.Passive = true
		case a.Key == "ice-pwd" && o.Password == "":
			o.Password = a.Value
		case a.Key == "fingerprint" && (o.Fingerprint == "" || isSHA256(a.Value) && !isSHA256(o.Fingerprint)):
			o.Fingerprint = a.Value
		}
	}
}

func isSHA256(fingerprint string) bool {
	hash, _, _ := strings.Cut(strings.TrimSpace(fingerprint), " ")
	return strings.EqualFold(hash, "sha-256")
}

func parseLine(m *sdp.MediaDescription) Line {
	l := Line{
		Kind: m.MediaName.Media, Protocol: strings.Join(m.MediaName.Protos, "/"), Formats: m.MediaName.Formats,
		Direction: SendOnly, Extensions: map[string]uint8{},
	}
	l.Rejected = m.MediaName.Port.Value == 0 && !has(m.Attributes, "bundle-only")
	p := lineParser{line: &l, maps: map[string]string{}, fmtp: map[string]string{}, feedback: map[string][]string{}}
	for _, a := range m.Attributes {
		p.attribute(a)
	}
	l.Codecs = p.codecs()
	return l
}

// lineParser collects what belongs to payload types until all is read.
type lineParser struct {
	line     *Line
	maps     map[string]string
	fmtp     map[string]string
	feedback map[string][]string
	group    bool
}

func (p *lineParser) attribute(a sdp.Attribute) {
	l := p.line
	first, rest, _ := strings.Cut(a.Value, " ")
	switch a.Key {
	case "mid":
		l.Mid = a.Value
	case "msid":
		l.Track = rest
	case "sendonly", "sendrecv":
		l.Direction, l.Duplex = SendOnly, a.Key == "sendrecv"
	case "recvonly":
		l.Direction = RecvOnly
	case "inactive":
		l.Direction = Inactive
	case "rtpmap":
		p.maps[first] = rest
	case "fmtp":
		p.fmtp[first] = rest
	case "rtcp-fb":
		p.feedback[first] = append(p.feedback[first], rest)
	case "extmap":
		p.extension(first, rest)
	case "rid":
		if strings.HasPrefix(rest, "send") && len(l.RIDs) < 8 && !slices.Contains(l.RIDs, first) {
			l.RIDs, l.RIDSizes = append(l.RIDs, first), append(l.RIDSizes, ridSize(strings.TrimPrefix(rest, "send")))
		}
	case "ssrc-group":
		p.sources(first, rest)
	case "ssrc":
		if l.SSRC == 0 && !p.group {
			l.SSRC = parseSSRC(first)
		}
	case "rtcp-rsize":
		l.SmallRTCP = true
	}
}

// ridSize reads the restrictions of a rid (RFC 8851 §5).
func ridSize(restrictions string) int {
	number := func(name string) int {
		text, _ := parameter(restrictions, name)
		n, _ := strconv.ParseUint(text, 10, 30) // 0 if it is absent
		return int(n)
	}
	if width, height := number("max-width"), number("max-height"); width+height > 0 {
		return min(max(width, 1), 1<<15) * min(max(height, 1), 1<<15)
	}
	return number("max-br")
}

func (p *lineParser) extension(id, uri string) {
	id, _, _ = strings.Cut(id, "/") // the direction
	uri, _, _ = strings.Cut(uri, " ")
	n, err := strconv.ParseUint(id, 10, 8)
	if err != nil || n == 0 || len(p.line.Extensions) >= maxExtensions {
		return
	}
	p.line.Extensions[uri] = uint8(n)
}

// sources reads the group of a stream and its retransmissions (RFC 5576 §4.2).
func (p *lineParser) sources(semantics, list string) {
	media, repair, ok := strings.Cut(list, " ")
	if semantics != "FID" || !ok || p.group {
		return
	}
	p.group = true
	p.line.SSRC, p.line.RTX = parseSSRC(media), parseSSRC(repair)
}

func parseSSRC(text string) uint32 {
	n, err := strconv.ParseUint(strings.TrimSpace(text), 10, 32)
	if err != nil {
		return 0
	}
	return uint32(n)
}

// codecs puts payload types together, in the order of preference.
func (p *lineParser) codecs() []Codec {
	var list []Codec
	repair := map[string]uint8{} // payload type → of its retransmissions
	var redundant []Codec
	for _, f := range p.line.Formats {
		pt, err := strconv.ParseUint(f, 10, 7)
		if err != nil || len(list) >= maxCodecs {
			continue
		}
		c := Codec{PayloadType: uint8(pt), FMTP: p.fmtp[f], Feedback: p.feedback[f]}
		parts := strings.Split(p.maps[f], "/")
		c.Name = parts[0]
		if len(parts) > 1 {
			c.ClockRate, _ = strconv.Atoi(parts[1])
		}
		if len(parts) > 2 {
			c.Channels = parts[2]
		}
		switch strings.ToLower(c.Name) {
		case "rtx":
			if apt, ok := parameter(c.FMTP, "apt"); ok {
				repair[apt] = c.PayloadType
			}
		case "red":
			redundant = append(redundant, c)
		case "", "ulpfec", "flexfec-03", "telephone-event", "cn":
		default:
			if c.ClockRate > 0 {
				list = append(list, c)
			}
		}
	}
	for i := range list {
		list[i].RTX = repair[strconv.Itoa(int(list[i].PayloadType))]
		if at := slices.IndexFunc(redundant, list[i].repeatedBy); at >= 0 {
			list[i].RED = redundant[at].PayloadType
		}
	}
	return list
}

// repeatedBy reports whether a RED format carries this codec, which must be Opus, and no other.
func (c Codec) repeatedBy(red Codec) bool {
	if !named("opus")(c) || red.ClockRate != c.ClockRate {
		return false
	}
	for format := range strings.SplitSeq(red.FMTP, "/") {
		if format = strings.TrimSpace(format); format != "" && format != strconv.Itoa(int(c.PayloadType)) {
			return false
		}
	}
	return true
}

// AudioNACK reports whether the answer enables NACK for an audio codec. Browsers built on
// libwebrtc, which offer RED, do not offer audio NACK but use it when the answer has it.
func (c Codec) AudioNACK() bool { return c.RED != 0 || slices.Contains(c.Feedback, "nack") }

// Dependency is the ID of the dependency descriptor if the answer accepts it for a codec, else 0.
// A keyframe's descriptor needs the two-byte header form (RFC 8285 §6).
func (o Offer) Dependency(l Line, c Codec) uint8 {
	if !o.AllowMixed || !c.UsesDependency() {
		return 0
	}
	return l.Extensions[ExtDependency]
}

// PlayoutDelay is the ID of ExtPlayoutDelay if the answer accepts it for an m-line, else 0.
func (o Offer) PlayoutDelay(l Line) uint8 {
	if id := l.Extensions[ExtPlayoutDelay]; o.AcceptPlayoutDelay && l.Kind == "video" && (id <= 14 || o.AllowMixed) {
		return id
	}
	return 0
}

func has(list []sdp.Attribute, key string) bool {
	return slices.ContainsFunc(list, func(a sdp.Attribute) bool { return a.Key == key })
}

// parameter finds name=value in format parameters.
func parameter(fmtp, name string) (string, bool) {
	for part := range strings.SplitSeq(fmtp, ";") {
		key, value, ok := strings.Cut(strings.TrimSpace(part), "=")
		if ok && strings.EqualFold(key, name) {
			return value, true
		}
	}
	return "", false
}
