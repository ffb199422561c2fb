package livekit

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"

	"github.com/fjord-media/fjord/internal/base/jsonvalue"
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

// With returns the profile after an update. An empty name or metadata text stays as it is, and an empty
// value deletes its attribute. The error names the limit that the result exceeds.
func (p Profile) With(name, metadata string, attributes map[string]string) (Profile, error) {
	merged := map[string]string{}
	maps.Copy(merged, p.Attributes)
	maps.Copy(merged, attributes)
	maps.DeleteFunc(merged, func(_, value string) bool { return value == "" })
	p.Name, p.Metadata, p.Attributes = cmp.Or(name, p.Name), cmp.Or(metadata, p.Metadata), merged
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
