package subscription

import "github.com/fjord-media/fjord/sfu/internal/forward"

// Event is what the client must learn: one of the types below, in the order that it needs.
type Event interface{ event() }

// Added has tracks of one endpoint that have got slots.
type Added struct {
	Endpoint string
	Tracks   []*forward.Track
}

// Removed has the ids of tracks of one endpoint that have lost their slots.
type Removed struct {
	Endpoint string
	TrackIDs []string
}

// EndpointRemoved follows the Removed of an endpoint that has left.
type EndpointRemoved struct {
	Endpoint string
	Reason   string // empty: it has left by its own choice, or its node does not report reasons
}

// Continued says that a track has taken the slot of its predecessor. To the client they are one track.
type Continued struct{ Old, New *forward.Track }

// SlotsChanged lists the m-lines of a pool that carry another track now, by mid; nil: none.
type SlotsChanged map[string]*Occupant

// Occupant is the new track of a slot.
type Occupant struct {
	Ref
	// After is the RTP timestamp of the previous video's last frame, if the client may not have played it yet.
	After *uint32
}

// Speech is the voice activity of a track whose stream starts or is interrupted.
type Speech forward.Speech

// Unsupported is a track that the client cannot decode.
type Unsupported struct{ Track *forward.Track }

// NegotiationNeeded says that the m-lines must change.
type NegotiationNeeded struct{}

// SourceChanged says that a client which cannot negotiate again needs another codec.
type SourceChanged struct{}

func (Added) event()             {}
func (Removed) event()           {}
func (EndpointRemoved) event()   {}
func (Continued) event()         {}
func (SlotsChanged) event()      {}
func (Speech) event()            {}
func (Unsupported) event()       {}
func (NegotiationNeeded) event() {}
func (SourceChanged) event()     {}
