package dialect

import (
	"slices"

	"github.com/fjord-media/fjord/sfu/internal/forward"
)

// Entry is an endpoint in the roster that all pools of a room share. It is never changed. It has all
// tracks, so a dialect must leave out those that Session.Receives refuses.
type Entry struct {
	Endpoint EndpointInfo
	Tracks   []TrackState
	Cache
}

// TrackState is a track as it was when its entry was made.
type TrackState struct {
	Track    *forward.Track
	Metadata any
	MutedBy  forward.MutedBy
	Disabled []string
	Audience *forward.Audience
}

// StateOf is the current state of a track.
func StateOf(t *forward.Track) TrackState {
	return TrackState{Track: t, Metadata: t.Metadata(), MutedBy: t.MutedBy(), Disabled: t.Disabled(), Audience: forward.Info(t).Audience}
}

// TrackStates are those of one endpoint's tracks at one moment, which all receivers of a notice share.
type TrackStates struct {
	List []TrackState
	Cache
}

// StatesOf has the current states, in the order of the tracks.
func StatesOf(tracks []*forward.Track) *TrackStates {
	states := &TrackStates{}
	for _, t := range tracks {
		states.List = append(states.List, StateOf(t))
	}
	return states
}

// Track is nil if the entry has none with this id.
func (e *Entry) Track(id string) *forward.Track {
	for _, t := range e.Tracks {
		if t.Track.ID() == id {
			return t.Track
		}
	}
	return nil
}

// Has reports whether any track matches.
func (e *Entry) Has(match func(*forward.Track) bool) bool {
	return slices.ContainsFunc(e.Tracks, func(t TrackState) bool { return match(t.Track) })
}

// Equal reports whether a client cannot tell two entries apart. A track equals its successor.
func (e *Entry) Equal(o *Entry) bool {
	a, b := e.Endpoint, o.Endpoint
	if a.ID != b.ID || a.Type != b.Type || a.Identity != b.Identity || !forward.SameJSON(a.Metadata, b.Metadata) || len(e.Tracks) != len(o.Tracks) {
		return false
	}
	return !slices.ContainsFunc(e.Tracks, func(t TrackState) bool { return !slices.ContainsFunc(o.Tracks, t.equal) })
}

func (t TrackState) equal(o TrackState) bool {
	a, b := t.Track.Config(), o.Track.Config()
	return a.ID == b.ID && a.Kind == b.Kind && a.Source == b.Source && slices.Equal(a.RIDs, b.RIDs) &&
		a.Encrypted == b.Encrypted && forward.SameAudience(t.Audience, o.Audience) &&
		t.MutedBy == o.MutedBy && slices.Equal(t.Disabled, o.Disabled) && forward.SameJSON(t.Metadata, o.Metadata)
}
