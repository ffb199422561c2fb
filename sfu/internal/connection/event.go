package connection

import "github.com/fjord-media/fjord/sfu/internal/forward"

// Event is one of the types below.
type Event interface{ connectionEvent() }

// Ready says that DTLS is done. The client has then applied the first answer.
type Ready struct{}

// Confirmed says that the client has nominated a path with the ICE credentials of a generation.
type Confirmed struct{ Generation int }

// Silent says that no packet has arrived for Profile.SilenceLimit. It repeats while that lasts.
type Silent struct{}

// Closed says that the client has closed the connection.
type Closed struct{}

// MuteChanged has a track of the client that the room has just got, or has got with another mute state.
type MuteChanged struct{ Track *forward.Track }

// MetadataRefused says that a track keeps its previous metadata.
type MetadataRefused struct {
	TrackID string
	Err     error
}

func (Ready) connectionEvent()           {}
func (Confirmed) connectionEvent()       {}
func (Silent) connectionEvent()          {}
func (Closed) connectionEvent()          {}
func (MuteChanged) connectionEvent()     {}
func (MetadataRefused) connectionEvent() {}
