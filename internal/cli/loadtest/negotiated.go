package loadtest

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/pion/sdp/v3"
)

// Feedback lists the mechanisms that a server has negotiated: "nack", "remb", "rtx" and "transport-cc".
type Feedback struct {
	Publishers  []string `json:"publishers,omitempty"`
	Subscribers []string `json:"subscribers,omitempty"`
}

// String implements fmt.Stringer.
func (f Feedback) String() string {
	list := func(names []string) string { return cmp.Or(strings.Join(names, ", "), "reports only") }
	return fmt.Sprintf("with publishers: %s; with subscribers: %s", list(f.Publishers), list(f.Subscribers))
}

func (f *Feedback) add(o Feedback) {
	union := func(a, b []string) []string { return slices.Compact(slices.Sorted(slices.Values(slices.Concat(a, b)))) }
	f.Publishers, f.Subscribers = union(f.Publishers, o.Publishers), union(f.Subscribers, o.Subscribers)
}

// payloadKind is what a payload type carries. 0 is a type that is not negotiated.
type payloadKind uint8

const (
	audioPayload payloadKind = iota + 1
	videoPayload
	rtxPayload
)

// negotiated is what an SDP answer says about one connection.
type negotiated struct {
	Feedback
	receives    bool             // the client does
	sends       payloadKind      // videoPayload if it sends both
	kinds       [128]payloadKind // of what it receives, by payload type
	transportID uint8            // of the transport-wide sequence number in what it receives; 0: none
}

func (n *negotiated) has(mechanism string) bool { return slices.Contains(n.Subscribers, mechanism) }

// readAnswer reads the answer of the client or of the server.
func readAnswer(answer string, ofClient bool) (n negotiated) {
	for _, section := range strings.Split(answer, "\nm=")[1:] {
		kind := map[string]payloadKind{"audio": audioPayload, "video": videoPayload}[section[:min(5, len(section))]]
		if kind == 0 || strings.Contains(section, "\na=inactive") {
			continue
		}
		sends, receives := !strings.Contains(section, "\na=recvonly"), !strings.Contains(section, "\na=sendonly")
		if !ofClient {
			sends, receives = receives, sends
		}
		if sends {
			n.sends = max(n.sends, kind)
			n.add(Feedback{Publishers: new(negotiated).readSection(section, kind)})
		}
		if receives {
			n.receives = true
			n.add(Feedback{Subscribers: n.readSection(section, kind)})
		}
	}
	return n
}

// readSection notes the payload types and the extension of an m-line, and returns its mechanisms.
func (n *negotiated) readSection(section string, kind payloadKind) (mechanisms []string) {
	for line := range strings.Lines(section) {
		name, rest, _ := strings.Cut(strings.TrimSpace(line), ":")
		key, value, _ := strings.Cut(rest, " ")
		key, _, _ = strings.Cut(key, "/")
		id, _ := strconv.ParseUint(key, 10, 7) // below 128 after an error too
		switch {
		case name == "a=rtpmap" && strings.HasPrefix(value, "rtx/"):
			n.kinds[id], mechanisms = rtxPayload, append(mechanisms, "rtx")
		case name == "a=rtpmap":
			n.kinds[id] = kind
		case name == "a=extmap" && value == sdp.TransportCCURI:
			n.transportID, mechanisms = uint8(id), append(mechanisms, "transport-cc")
		case name == "a=rtcp-fb" && kind == videoPayload && (value == "nack" || value == "goog-remb"):
			mechanisms = append(mechanisms, strings.TrimPrefix(value, "goog-"))
		}
	}
	return mechanisms
}
