package jsep

import (
	"fmt"
	"slices"
	"strings"
)

// Local is what the answer says about the server's transport.
type Local struct {
	Fragment, Password string
	Fingerprint        string
	Candidate          string // without "a="; several are on a line each
	Session            uint64 // identifies the session (RFC 8866 §5.2)
	Version            int    // of the description, from 1
	// Compact describes the transport of a BUNDLE only for the session and the first m-line, and omits
	// what browsers do not need. Some WHIP encoders and WHEP players expect it on each m-line.
	Compact bool
	// Data accepts an m-line for data channels (RFC 8841).
	Data bool
	// Offers leaves the DTLS role to the client, which makes the description an offer.
	Offers bool
}

// Reply is the answer to one m-line.
type Reply struct {
	Direction Direction // SendOnly: to the client
	Codec     Codec     // of the offer; not for Inactive
	Others    []Codec   // that the m-line may carry instead
	RIDs      []string  // variants that are received
	Stream    string    // msid of what is sent
	Track     string
	SSRC, RTX uint32 // of what is sent; RTX 0: none
	CNAME     string
	Duplex    bool // a SendOnly m-line also receives
	PreferRED bool // list RED first, which makes a browser send it
}

// Answer writes the answer to an offer, with a reply for each of its lines.
func Answer(o Offer, local Local, replies []Reply) string {
	var b strings.Builder
	w := func(format string, args ...any) { fmt.Fprintf(&b, format+"\r\n", args...) }
	w("v=0")
	w("o=- %d %d IN IP4 127.0.0.1", local.Session, local.Version)
	w("s=-")
	w("t=0 0")
	var mids []string
	for _, l := range o.Lines {
		if !l.refused() || local.takesData(l) {
			mids = append(mids, l.Mid)
		}
	}
	if o.Bundled && len(mids) > 0 {
		w("a=group:BUNDLE %s", strings.Join(mids, " "))
	}
	if o.AllowMixed {
		w("a=extmap-allow-mixed")
	}
	w("a=ice-lite")
	if local.Compact = local.Compact && o.Bundled; local.Compact {
		writeTransport(w, local)
	}
	first := true
	for i, l := range o.Lines {
		r := Reply{Direction: Inactive}
		if i < len(replies) {
			r = replies[i]
		}
		if local.takesData(l) {
			writeData(w, o, l, local)
			first = false
			continue
		}
		if l.refused() {
			w("m=%s 0 %s %s", l.Kind, l.Protocol, strings.Join(l.Formats, " "))
			w("c=IN IP4 0.0.0.0")
			if l.Mid != "" {
				w("a=mid:%s", l.Mid)
			}
			w("a=inactive")
			continue
		}
		writeLine(w, o, l, local, r, first || !local.Compact)
		first = false
	}
	return b.String()
}

// refused reports whether an m-line cannot be used at all.
func (l Line) refused() bool {
	return l.Rejected || (l.Kind != "audio" && l.Kind != "video") || len(l.Codecs) == 0
}

type writer func(format string, args ...any)

func writeTransport(w writer, local Local) {
	w("a=ice-ufrag:%s", local.Fragment)
	w("a=ice-pwd:%s", local.Password)
	w("a=ice-options:trickle")
	w("a=fingerprint:%s", local.Fingerprint)
}

func writeLine(w writer, o Offer, l Line, local Local, r Reply, withTransport bool) {
	if r.Direction != SendOnly && r.Direction != RecvOnly {
		r.Direction, r.Codec = Inactive, l.Codecs[0]
		r.Codec.RED = 0
	}
	formats := fmt.Sprint(r.Codec.PayloadType)
	if r.Codec.RTX != 0 {
		formats += fmt.Sprintf(" %d", r.Codec.RTX)
	}
	switch red := r.Codec.RED; {
	case red != 0 && r.PreferRED:
		formats = fmt.Sprintf("%d %s", red, formats)
	case red != 0:
		formats += fmt.Sprintf(" %d", red)
	}
	dependency := o.Dependency(l, r.Codec)
	for _, c := range r.Others {
		if formats += fmt.Sprintf(" %d", c.PayloadType); c.RTX != 0 {
			formats += fmt.Sprintf(" %d", c.RTX)
		}
		dependency = max(dependency, o.Dependency(l, c))
	}
	w("m=%s 9 %s %s", l.Kind, l.Protocol, formats)
	w("c=IN IP4 0.0.0.0")
	w("a=%s", r.direction())
	if withTransport {
		writeTransport(w, local)
	}
	w("a=setup:%s", local.setup(o))
	w("a=mid:%s", l.Mid)
	if r.Direction == SendOnly {
		w("a=msid:%s %s", r.Stream, r.Track)
	}
	w("a=rtcp-mux")
	if l.SmallRTCP {
		w("a=rtcp-rsize")
	}
	writeCodec(w, l, r.Codec)
	for _, c := range r.Others {
		writeCodec(w, l, c)
	}
	writeExtensions(w, l)
	if dependency != 0 {
		w("a=extmap:%d %s", dependency, ExtDependency)
	}
	if id := o.PlayoutDelay(l); id != 0 {
		w("a=extmap:%d %s", id, ExtPlayoutDelay)
	}
	if (r.Direction == RecvOnly || r.Duplex) && len(r.RIDs) > 0 {
		for _, rid := range r.RIDs {
			w("a=rid:%s recv", rid)
		}
		w("a=simulcast:recv %s", strings.Join(r.RIDs, ";"))
	}
	if r.Direction == SendOnly {
		writeSources(w, r, !local.Compact)
	}
	if withTransport {
		writeCandidates(w, local)
	}
}

func (r Reply) direction() Direction {
	if r.Duplex {
		return "sendrecv"
	}
	return r.Direction
}

func writeCandidates(w writer, local Local) {
	for candidate := range strings.Lines(local.Candidate) {
		w("a=%s", strings.TrimSpace(candidate))
	}
}

func (local Local) setup(o Offer) string {
	switch {
	case local.Offers:
		return "actpass"
	case o.Passive:
		return "active"
	}
	return "passive"
}

func (local Local) takesData(l Line) bool {
	return local.Data && !l.Rejected && l.Kind == "application" && slices.Contains(l.Formats, "webrtc-datachannel")
}

func writeData(w writer, o Offer, l Line, local Local) {
	w("m=application 9 %s webrtc-datachannel", l.Protocol)
	w("c=IN IP4 0.0.0.0")
	writeTransport(w, local)
	w("a=setup:%s", local.setup(o))
	w("a=mid:%s", l.Mid)
	w("a=sctp-port:5000")
	if local.Offers {
		// Clients only receive on this connection, and libwebrtc answers that it takes no more than we do.
		w("a=max-message-size:262144")
	} else {
		w("a=max-message-size:65535")
	}
	writeCandidates(w, local)
}

// feedback is what is used of RTCP, by kind (RFC 4585 §4.2).
func feedback(kind string) []string {
	if kind == "audio" {
		return []string{"transport-cc"}
	}
	return []string{"transport-cc", "ccm fir", "nack", "nack pli"}
}

func writeCodec(w writer, l Line, c Codec) {
	channels := ""
	if c.Channels != "" {
		channels = "/" + c.Channels
	}
	w("a=rtpmap:%d %s/%d%s", c.PayloadType, c.Name, c.ClockRate, channels)
	if own := withoutLimits(c.FMTP); own != "" {
		w("a=fmtp:%d %s", c.PayloadType, own)
	}
	for _, f := range feedback(l.Kind) {
		if slices.Contains(c.Feedback, f) || (f == "transport-cc" && l.Extensions[ExtTransport] != 0) {
			w("a=rtcp-fb:%d %s", c.PayloadType, f)
		}
	}
	if l.Kind == "audio" && c.AudioNACK() {
		w("a=rtcp-fb:%d nack", c.PayloadType)
	}
	if c.RED != 0 {
		w("a=rtpmap:%d red/%d%s", c.RED, c.ClockRate, channels)
		w("a=fmtp:%d %d/%[2]d", c.RED, c.PayloadType)
	}
	if c.RTX != 0 {
		w("a=rtpmap:%d rtx/%d", c.RTX, c.ClockRate)
		w("a=fmtp:%d apt=%d", c.RTX, c.PayloadType)
	}
}

// withoutLimits leaves out what the client says of its own receiver: max-fs and
// max-fr (RFC 7741 §6.1), max-mbps and others (RFC 6184 §8.1), maxplaybackrate and
// maxaveragebitrate (RFC 7587 §6.1). In an answer they would be limits of ours, and
// a client that obeys them would scale down what it sends. We have none.
func withoutLimits(fmtp string) string {
	var own []string
	for part := range strings.SplitSeq(fmtp, ";") {
		if part = strings.TrimSpace(part); part != "" && !strings.HasPrefix(strings.ToLower(part), "max") {
			own = append(own, part)
		}
	}
	return strings.Join(own, ";")
}

// writeExtensions accepts the same extensions in both directions, although some serve only publishers.
// In Chromium, a new transceiver inherits those that the first m-line of its kind has negotiated.
func writeExtensions(w writer, l Line) {
	uris := []string{ExtMid, ExtTransport}
	if l.Kind == "audio" {
		uris = append(uris, ExtAudioLevel)
	} else {
		uris = append(uris, ExtRID, ExtRepairedRID)
	}
	if l.Extensions[ExtTransport] != 0 {
		uris = append(uris, ExtSendTime)
	}
	for _, uri := range uris {
		id := l.Extensions[uri]
		switch {
		case id == 0:
		case uri == ExtAudioLevel:
			w("a=extmap:%d %s vad=on", id, uri)
		default:
			w("a=extmap:%d %s", id, uri)
		}
	}
}

func writeSources(w writer, r Reply, withStream bool) {
	if r.RTX != 0 {
		w("a=ssrc-group:FID %d %d", r.SSRC, r.RTX)
	}
	source := func(ssrc uint32) {
		if w("a=ssrc:%d cname:%s", ssrc, r.CNAME); withStream {
			w("a=ssrc:%d msid:%s %s", ssrc, r.Stream, r.Track)
		}
	}
	if source(r.SSRC); r.RTX != 0 {
		source(r.RTX)
	}
}
