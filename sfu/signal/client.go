package signal

// Event is what a client says. One of the types of this file.
type Event interface{ event() }

// Connect asks to join the room.
type Connect struct {
	Metadata   any
	Extensions bool // the client understands Fjord's extensions
	// AdaptiveUplink says that the client follows LayersWanted and AudioRedundancy.
	AdaptiveUplink bool
	// Resume says that the client continues its session on another websocket when it loses this one.
	Resume bool
	// Pool asks for a fixed pool of m-lines; nil: one m-line for each track.
	Pool *Pool
	// Selection is nil for all tracks.
	Selection *Selection
	// Rejoin is empty for a first join, and for clients that do not report it.
	Rejoin Rejoin
	// GCM says that an earlier connection of the client has used AES-GCM.
	GCM bool
	// Messages is nil for a client that keeps no cursor.
	Messages *MessageCursor
	// RosterPages lets the roster of a client with a pool follow its join, in pages.
	RosterPages bool
	// DelaysAudio says that the client follows PlayoutDelay.
	DelaysAudio bool
}

// Disconnect ends the media session; the socket stays.
type Disconnect struct{}

// UpdateEndpointMetadata replaces the metadata of the client's endpoint.
type UpdateEndpointMetadata struct{ Metadata any }

// UpdateTrackMetadata replaces the metadata of one of the client's tracks.
type UpdateTrackMetadata struct {
	TrackID  string
	Metadata any
}

// ToggleTrackEncoding says that the client paused or resumed a variant. Clients
// repeat it after every answer.
type ToggleTrackEncoding struct {
	TrackID  string
	Encoding string // "l", "m" or "h"
	Disabled bool
}

// RenegotiateTracks asks for an OfferData.
type RenegotiateTracks struct{}

// SDPOffer is the client's offer.
type SDPOffer struct {
	SDP       string
	Metadata  map[string]any      // by track id; an absent one is nil
	Bitrates  map[string]Bitrates // by track id
	MidTracks map[string]string   // mid → id of the client's own live tracks
	Sources   map[string]string   // by track id; an extension
	Muted     map[string]bool     // likewise
	Number    uint64              // likewise; the answer repeats it
}

// Candidate is an ICE candidate of the client. It carries nothing of use: an
// ICE-lite server learns addresses from checks.
type Candidate struct{}

// SetTargetTrackVariant is the variant of a simulcast track that the client
// wants to receive.
type SetTargetTrackVariant struct {
	TrackID string
	Variant string // "l", "m" or "h"
	// Height is an extension: the pixels at which the client shows the video. It replaces Variant
	// if the publisher has declared its heights.
	Height int
}

// TrackVariantBitrates says how much the client means to send.
type TrackVariantBitrates struct {
	TrackID  string
	Bitrates Bitrates
	Heights  Heights // an extension
}

// Ignored is an event that old SDKs send and that has no effect: priorities
// and preferred video sizes.
type Ignored struct{ Type string }

// Bitrates is bit/s by variant. That of a track without simulcast is "h".
type Bitrates map[string]int

func (Connect) event()                {}
func (Disconnect) event()             {}
func (UpdateEndpointMetadata) event() {}
func (UpdateTrackMetadata) event()    {}
func (ToggleTrackEncoding) event()    {}
func (RenegotiateTracks) event()      {}
func (SDPOffer) event()               {}
func (Candidate) event()              {}
func (SetTargetTrackVariant) event()  {}
func (TrackVariantBitrates) event()   {}
func (Ignored) event()                {}
