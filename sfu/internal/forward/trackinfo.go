package forward

import (
	"encoding/json"
	"strings"
)

// Kind says whether a track is sound or picture.
type Kind string

// The kinds of tracks.
const (
	Audio Kind = "audio"
	Video Kind = "video"
)

// TrackInfo describes a published track.
type TrackInfo struct {
	ID       string // chosen by the client; unique within its endpoint only
	Kind     Kind
	Codec    string // "VP8", "H264", "opus", …
	Metadata any    // as encoding/json decodes it, or see EngineOptions.RawMetadata; nil: none
	Source   string // "microphone", "camera" or "screen"; empty: its publisher does not say
	MutedBy  MutedBy
	// Encrypted says that its frames are encrypted end to end, so the server cannot decode them.
	Encrypted bool `json:",omitzero"`
	// Audience is who may receive it; nil: everybody. Track.Config has the first one. See Rules.Receives.
	Audience *Audience `json:",omitzero"`
}

// MutedBy says who has muted a track; empty: nobody.
type MutedBy string

// The causes of a mute. What the server has muted, its peer cannot unmute.
const (
	MutedByPeer   MutedBy = "peer"
	MutedByServer MutedBy = "server"
)

// MutedBy says who has muted the track.
func (t *Track) MutedBy() MutedBy { return *t.mutedBy.Load() }

// IsScreen goes by the track's source, and by the convention of applications on the published
// SDKs: metadata such as {"type": "screensharing"}.
func IsScreen(t TrackInfo) bool {
	var metadata struct {
		Type string `json:"type"`
	}
	_ = json.Unmarshal(RawJSON(t.Metadata), &metadata) // other shapes name no screen
	return t.Source == "screen" || strings.Contains(strings.ToLower(metadata.Type), "screen")
}
