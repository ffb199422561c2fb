package telephony

import (
	"encoding/json"
	"maps"
	"strings"

	"github.com/fjord-media/fjord/internal/component/sip"
)

// format is a way to store the Features.
type format struct {
	key string // marks them
	// needsUpgrade keeps earlier releases from using a trunk. As the only allowed caller, it matches no call, and the
	// trunk's numbers still keep the call from a trunk without numbers. As a header, it is invalid, and fails each dial.
	needsUpgrade string
}

var (
	telephony2 = format{"fjord:telephony-2", "this trunk needs Fjord 0.6.0"}
	telephony3 = format{"fjord:telephony-3", "this trunk needs a release after Fjord 0.6.0"}
)

// format is the oldest one that has all the features.
func (f Features) format() format {
	if f.AuthUsername != "" || f.CertificateFingerprint != "" {
		return telephony3
	}
	return telephony2
}

// storedTrunk is a trunk as nodes store and exchange it.
//
// A node of release 0.5.0 drops fields that it does not know, and its copy could then win over the
// original. So the row has only that release's fields, and the Features are text in one that the
// trunk's direction does not use: headers if it is inbound, and allowedCallers if it is outbound.
type storedTrunk struct {
	Trunk
	row Trunk // without Features
}

// packed is the text after format.key.
type packed struct {
	Features
	AllowedCallers []string `json:"allowedCallers,omitempty"` // of an inbound trunk whose row has needsUpgrade
}

// exclusive reports whether a node that ignores the features must not use the trunk.
func (f Features) exclusive() bool {
	return f.Register || f.MediaEncryption == sip.RequireEncryption || f.format() == telephony3
}

func store(t Trunk) storedTrunk {
	row, p, f := t, packed{Features: t.Features}, t.format()
	row.Features = Features{}
	if t.exclusive() && t.Direction == Inbound {
		p.AllowedCallers, row.AllowedCallers = t.AllowedCallers, []string{f.needsUpgrade}
	} else if t.exclusive() {
		row.Headers = with(t.Headers, f.needsUpgrade, "")
	}
	text, _ := json.Marshal(p) // plain data
	switch {
	case string(text) == "{}": // the format telephony-1
	case t.Direction == Inbound:
		row.Headers = with(t.Headers, f.key, string(text))
	default:
		row.AllowedCallers = []string{f.key + string(text)}
	}
	return storedTrunk{t, row}
}

func with(headers map[string]string, name, value string) map[string]string {
	all := map[string]string{}
	maps.Copy(all, headers)
	all[name] = value
	return all
}

func without(headers map[string]string, name string) map[string]string {
	rest := maps.Clone(headers)
	delete(rest, name)
	if len(rest) == 0 {
		return nil
	}
	return rest
}

func (s storedTrunk) MarshalJSON() ([]byte, error) { return json.Marshal(s.row) }

// UnmarshalJSON reads a row with the Features of a later release as release 0.5.0 does.
func (s *storedTrunk) UnmarshalJSON(data []byte) error {
	if err := json.Unmarshal(data, &s.row); err != nil {
		return err
	}
	s.Trunk = s.row
	for _, f := range []format{telephony2, telephony3} {
		if t, ok := f.unpack(s.row); ok {
			s.Trunk = t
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

func opened(stored []storedTrunk) (trunks []Trunk) {
	for _, s := range stored {
		trunks = append(trunks, s.Trunk)
	}
	return trunks
}
