package telephony

import (
	"encoding/json"
	"maps"
	"strings"

	"github.com/fjord-media/fjord/internal/component/sip"
)

// storedTrunk is written as the JSON of its Trunk. It also reads the formats in which the Features are packed.
type storedTrunk struct{ Trunk }

// format has the Features as text in a field that the trunk's direction does not use: headers if it is
// inbound, and allowedCallers if it is outbound.
type format struct {
	key string // marks them
	// needsUpgrade is in the other one of the two fields, if the Features are exclusive.
	needsUpgrade string
}

var (
	telephony2 = format{"fjord:telephony-2", "this trunk needs Fjord 0.6.0"}
	telephony3 = format{"fjord:telephony-3", "this trunk needs a release after Fjord 0.6.0"}
)

// packed is the text after format.key.
type packed struct {
	Features
	AllowedCallers []string `json:"allowedCallers,omitempty"` // of an inbound trunk whose row has needsUpgrade
}

// exclusive reports whether a packed row with these features has needsUpgrade.
func (f Features) exclusive() bool {
	return f.Register || f.MediaEncryption == sip.RequireEncryption || f.AuthUsername != "" || f.CertificateFingerprint != ""
}

func (s *storedTrunk) UnmarshalJSON(data []byte) error {
	if err := json.Unmarshal(data, &s.Trunk); err != nil {
		return err
	}

	for _, f := range []format{telephony2, telephony3} {
		if t, ok := f.unpack(s.Trunk); ok {
			s.Trunk = t
			break
		}
	}
	return nil
}

// unpack reports false if a row has another format.
func (f format) unpack(t Trunk) (Trunk, bool) {
	text := t.Headers[f.key]
	if t.Direction == Outbound {
		text = strings.TrimPrefix(strings.Join(t.AllowedCallers, ""), f.key)
		t.AllowedCallers = nil
	}
	var p packed
	decoder := json.NewDecoder(strings.NewReader(text))
	decoder.DisallowUnknownFields()
	if decoder.Decode(&p) != nil {
		return t, false
	}
	t.Features, t.Headers = p.Features, without(t.Headers, f.key)
	if t.exclusive() {
		t.AllowedCallers, t.Headers = p.AllowedCallers, without(t.Headers, f.needsUpgrade)
	}
	return t, true
}

func without(headers map[string]string, name string) map[string]string {
	rest := maps.Clone(headers)
	delete(rest, name)
	if len(rest) == 0 {
		return nil
	}
	return rest
}

func opened(stored []storedTrunk) (trunks []Trunk) {
	for _, s := range stored {
		trunks = append(trunks, s.Trunk)
	}
	return trunks
}
