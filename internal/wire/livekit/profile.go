package livekit

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"

	"github.com/fjord-media/fjord/internal/base/jsonvalue"
	"github.com/fjord-media/fjord/internal/rules/roomattr"
	"github.com/fjord-media/fjord/internal/wire/livekit/lkpb"
)

// Limits of a Profile, in bytes.
const (
	MaxName       = 256
	MaxMetadata   = 64 << 10
	MaxAttributes = 64 << 10
)

// KindAttribute is the verified attribute that marks the peer of a LiveKit token. Its value is the
// token's kind, such as "standard" or "agent". Only such a peer's metadata count as a Profile, because
// other clients write their metadata themselves.
const KindAttribute = "livekitKind"

// Profile is the state of a LiveKit participant. The dialect keeps it as the peer's metadata.
type Profile struct {
	SID            string                       `json:"sid"`
	Name           string                       `json:"name,omitempty"`
	Metadata       string                       `json:"metadata,omitempty"`
	Attributes     map[string]string            `json:"attributes,omitempty"`
	JoinedAtMs     int64                        `json:"joinedAtMs"`
	Permission     *lkpb.ParticipantPermission  `json:"permission,omitempty"`
	ClientProtocol int32                        `json:"clientProtocol,omitempty"`
	Capabilities   []lkpb.ClientInfo_Capability `json:"capabilities,omitempty"`

	KindDetails []lkpb.ParticipantInfo_KindDetail `json:"kindDetails,omitempty"`
	// Overwritten has the backend's value of each attribute that the participant has changed; an empty one if
	// it had none. It is nil if the changes were not recorded, and then no attribute is known to be the backend's.
	Overwritten map[string]string `json:"overwritten,omitzero"`
	// GivenName is the backend's name, possibly empty, while the participant has another one of its own choice.
	GivenName *string `json:"givenName,omitempty"`
	// Version counts the changes of the profile.
	Version uint32 `json:"version,omitempty"`
	// Change is that of the backend's last Command. It confirms one that the client has overwritten since.
	Change uint32 `json:"change,omitempty"`
	// Connecting is set until the first media connection is up.
	Connecting bool `json:"connecting,omitempty"`
	// Published is set from the first track on, because a participant without tracks remains a publisher.
	Published bool `json:"published,omitempty"`
	// Hosted is set for media code of the server, such as a phone call, which cannot unmute itself.
	Hosted bool `json:"hosted,omitempty"`
	// Fixed is set for a WHIP encoder, whose profile has no owner that could change it.
	Fixed bool `json:"fixed,omitempty"`
	// Ended is why the session has ended, if no room.Disconnect can express that.
	Ended lkpb.DisconnectReason `json:"ended,omitempty"`
}

// Encode is the peer's metadata.
func (p Profile) Encode() json.RawMessage { return compactJSON(p) }

// NewProfile has the attributes that the backend has given to a participant.
func NewProfile(name, metadata string, attributes map[string]string) Profile {
	return Profile{Name: name, Metadata: metadata, Attributes: attributes, Overwritten: map[string]string{}}
}

// BackendAttributes are those that the backend has set, whatever the participant has made of them.
func (p Profile) BackendAttributes() (_ map[string]string, known bool) {
	if p.Overwritten == nil {
		return nil, false
	}
	return roomattr.Apply(p.Attributes, p.Overwritten), true
}

// BackendName is the one that the backend has set, whatever the participant calls itself.
func (p Profile) BackendName() string { return *cmp.Or(p.GivenName, &p.Name) }

// WithOwn is With for an update by the participant, which changes no BackendAttributes and no BackendName.
func (p Profile) WithOwn(name, metadata string, attributes map[string]string) (Profile, error) {
	backend, known := p.BackendAttributes()
	given := p.BackendName()
	p, err := p.With(name, metadata, attributes)
	if p.Name != given {
		p.GivenName = &given
	}
	if known {
		p.Overwritten = roomattr.Changes(p.Attributes, backend)
	}
	return p, err
}

// With returns the profile after an update by the backend. An empty name or metadata text stays as it is, and an empty
// value deletes its attribute. The error names the limit that the result exceeds.
func (p Profile) With(name, metadata string, attributes map[string]string) (Profile, error) {
	merged := map[string]string{}
	maps.Copy(merged, p.Attributes)
	maps.Copy(merged, attributes)
	maps.DeleteFunc(merged, func(_, value string) bool { return value == "" })
	p.Name, p.Metadata, p.Attributes = cmp.Or(name, p.Name), cmp.Or(metadata, p.Metadata), merged

	if name != "" {
		p.GivenName = nil
	}
	p.Overwritten = maps.Clone(p.Overwritten)
	for name := range attributes {
		delete(p.Overwritten, name)
	}

	size := 0
	for key, value := range merged {
		size += len(key) + len(value)
	}
	return p, cmp.Or(atMost("name", len(p.Name), MaxName), atMost("metadata", len(p.Metadata), MaxMetadata), atMost("attributes", size, MaxAttributes))
}

func atMost(what string, size, limit int) error {
	if size > limit {
		return fmt.Errorf("%s: %d bytes exceed the limit of %d", what, size, limit)
	}
	return nil
}

// compactJSON takes this package's own types, and metadata that came as JSON.
func compactJSON(v any) []byte {
	if raw, ok := v.(json.RawMessage); ok {
		return raw
	}
	text, _ := jsonvalue.Encode(v) // all of them can be encoded
	return text
}
