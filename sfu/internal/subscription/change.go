package subscription

import (
	"github.com/fjord-media/fjord/sfu/internal/forward"
	"github.com/fjord-media/fjord/sfu/internal/jsep"
)

// Change is one of the types below. A policy ignores those that do not concern it.
type Change interface{ change() }

// Published has new tracks of one endpoint.
type Published struct {
	Endpoint string
	Tracks   []*forward.Track
}

// Unpublished has tracks of one endpoint that have ended.
type Unpublished Published

// Left is an endpoint that has left, with the tracks that it had.
type Left struct {
	Endpoint string
	Tracks   []*forward.Track
	Reason   string // for EndpointRemoved
}

// Absent is an endpoint whose tracks have ended, but may return.
type Absent struct{ Endpoint string }

// AbsenceEnded says that no more of an endpoint's tracks will return.
type AbsenceEnded struct {
	Endpoint string
	Left     bool   // the endpoint has not returned either
	Reason   string // for EndpointRemoved
}

// RulesChanged says that Config.Receives may have other results.
type RulesChanged struct{}

// Entered gives a pool the tracks of the room that its client has joined.
type Entered struct{ Catalog Catalog }

// Outdated says that the client has negotiated outside of the room, and so has missed its changes.
// Policy.Admit follows.
type Outdated struct{}

// CatalogChanged says that a pool's catalog has other tracks or another ranking.
type CatalogChanged struct{}

// GraceEnded says that the tracks which a pool has brought from another node have had time to arrive.
type GraceEnded struct{}

// SetTarget is the quality that the client wants of a track.
type SetTarget struct {
	TrackID string
	Target  forward.Target
}

// Pause stops or continues a track. The track keeps its slot.
type Pause struct {
	TrackID string
	Paused  bool
}

// Show replaces the videos that the client wants in its pool. The first ones get the slots.
type Show struct{ Tracks []Shown }

// Requested says that the client was asked to offer Policy.Lines. Slots that are added later wait for
// the next request.
type Requested struct{}

// Answered says that the result of Policy.Reply was sent to the client.
type Answered struct{}

// Confirmed says that the client has the newest result of Policy.Reply, or will get it before any other.
type Confirmed struct{}

// Accepted has the client's answer, where the result of Policy.Reply was sent as an offer.
type Accepted struct{ Answer jsep.Offer }

// Applied says that the client can receive what the newest answer describes.
type Applied struct{}

func (Published) change()      {}
func (Unpublished) change()    {}
func (Left) change()           {}
func (Absent) change()         {}
func (AbsenceEnded) change()   {}
func (RulesChanged) change()   {}
func (Entered) change()        {}
func (Outdated) change()       {}
func (CatalogChanged) change() {}
func (GraceEnded) change()     {}
func (SetTarget) change()      {}
func (Pause) change()          {}
func (Show) change()           {}
func (Requested) change()      {}
func (Answered) change()       {}
func (Confirmed) change()      {}
func (Applied) change()        {}
func (Accepted) change()       {}
