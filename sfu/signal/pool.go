package signal

import (
	"encoding/json"
	"fmt"

	"github.com/fjord-media/fjord/internal/base/jsonvalue"
)

// The extension by which a client receives on a fixed pool of m-lines.

// Limits of a pool. Connect asks for no more.
const (
	MaxPoolAudio = 16
	MaxPoolVideo = 49
)

// Pool is the size of a client's pool.
type Pool struct {
	Audio int `json:"audio"`
	Video int `json:"video"`
}

// bounded is nil for nil.
func (p *Pool) bounded() *Pool {
	if p == nil {
		return nil
	}
	return &Pool{Audio: min(max(p.Audio, 1), MaxPoolAudio), Video: min(max(p.Video, 0), MaxPoolVideo)}
}

// TrackRef names a track. Its id alone is unique only within its endpoint.
type TrackRef struct {
	EndpointID string `json:"endpointId"`
	TrackID    string `json:"trackId"`
	// After is set only in PoolSlots: frames up to this RTP timestamp are of the slot's previous video.
	After *uint32 `json:"after,omitempty"`
}

// ShownTrack is a video that the client shows, with its target as in SetTargetTrackVariant.
type ShownTrack struct {
	TrackRef
	Variant string `json:"variant"`
	Height  uint16 `json:"height"`
}

// ShowTracks replaces the videos that the client wants in its pool. The first ones get the slots.
// Audio tracks in the list are always heard.
type ShowTracks struct {
	Tracks []ShownTrack `json:"tracks"`
}

func (ShowTracks) event() {}

// maxShowTracks is enough for MaxPoolVideo ids of the longest kind, which a publisher chooses.
const maxShowTracks = 320 << 10

func decodeShowTracks(data json.RawMessage) (Event, error) {
	if len(data) > maxShowTracks {
		return nil, fmt.Errorf("%d bytes, at most %d are allowed", len(data), maxShowTracks)
	}
	return decodeTagged[ShowTracks](data)
}

// PoolSlots lists the m-lines of the pool that have changed, by mid. nil: it carries nothing.
type PoolSlots map[string]*TrackRef

func (PoolSlots) name() (string, bool) { return "poolSlots", false }

// RosterEntry is all that a client with a pool knows of an endpoint.
type RosterEntry struct {
	ID       string                 `json:"id"`
	Type     string                 `json:"type"`
	Metadata any                    `json:"metadata"`
	Tracks   map[string]RosterTrack `json:"tracks,omitempty"`
	Identity
}

// RosterTrack is a track of a RosterEntry.
type RosterTrack struct {
	Kind      string     `json:"kind"`
	Metadata  any        `json:"metadata,omitempty"`
	Simulcast *Simulcast `json:"simulcastConfig,omitempty"`
	Source    string     `json:"source,omitempty"`
	MutedBy   string     `json:"mutedBy,omitempty"`
}

// Encode fails only for metadata that JSON cannot express.
func (e RosterEntry) Encode() (json.RawMessage, error) {
	return jsonvalue.Encode(e)
}

// Roster is a batch of changes. It replaces the events about other endpoints and their tracks.
type Roster struct {
	Endpoints []json.RawMessage `json:"endpoints,omitempty"` // encoded RosterEntry values, new or changed
	Removed   []string          `json:"removed,omitempty"`
	Present   []string          `json:"present,omitempty"` // if set, all other endpoints are gone
}

func (Roster) name() (string, bool) { return "roster", false }

// PoolConnected is Connected for a client that gets a pool.
type PoolConnected struct {
	Connected
	Others []json.RawMessage `json:"otherEndpoints"` // encoded RosterEntry values
	Pool   Pool              `json:"pool"`
}
