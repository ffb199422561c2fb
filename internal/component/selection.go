package component

import (
	"encoding/json"
	"slices"

	"github.com/fjord-media/fjord/internal/wire/livekit"
	"github.com/fjord-media/fjord/internal/wire/livekit/lkpb"
	"github.com/fjord-media/fjord/sfu"
)

// SelectionOption has a Selection as JSON text. Only an egress sets it.
const SelectionOption = "egressTracks"

// Selection limits a component to some tracks of its room, in LiveKit's terms. It is part of the format egress-2.
type Selection struct {
	// Rules take each track that one of them matches. The first match counts.
	Rules []TrackRule `json:"rules"`
	// Participant is the identity with whose leave the component ends.
	Participant string `json:"participant,omitempty"`
	// EndsWithTracks ends the component when all tracks are gone that the rules name by SID.
	EndsWithTracks bool `json:"endsWithTracks,omitempty"`
	// Copies says that a recording writes its one track as it is.
	Copies bool `json:"copies,omitempty"`
}

// TrackRule matches the tracks that have all its values. A zero field matches any.
type TrackRule struct {
	Kind            sfu.Kind                   `json:"kind,omitempty"`
	Identity        string                     `json:"identity,omitempty"`
	ParticipantKind *lkpb.ParticipantInfo_Kind `json:"participantKind,omitempty"`
	Sources         []lkpb.TrackSource         `json:"sources,omitempty"`

	// SID names one track. A client that has to join again publishes it with a new SID, and
	// the rule then recognizes it by its other fields and by Name.
	SID  string `json:"sid,omitempty"`
	Name string `json:"name,omitempty"`
	// Once takes such a track for another one, and the track of SID for gone.
	Once bool `json:"once,omitempty"`

	Channel lkpb.AudioChannel `json:"channel,omitempty"`
}

// Text is the value of SelectionOption.
func (s Selection) Text() string {
	text, _ := json.Marshal(s) // plain data
	return string(text)
}

// Selected is nil for a component that takes the whole room. An invalid option selects nothing.
func (o Output) Selected() *Selection {
	if o.Selection == "" {
		return nil
	}

	s := &Selection{}
	if json.Unmarshal([]byte(o.Selection), s) != nil {
		return &Selection{}
	}
	return s
}

// CopiesTrack reports whether a recording with these options does not transcode.
func (o Output) CopiesTrack() bool {
	s := o.Selected()
	return s != nil && s.Copies
}

func participantOf(e sfu.EndpointInfo) livekit.Endpoint {
	return livekit.Endpoint{ID: e.ID, Type: string(e.Type), Identity: e.Identity, Metadata: e.Metadata}
}

// describes ignores the SID. It decodes metadata last, because most tracks are of other participants.
func (r TrackRule) describes(t *sfu.Track, owner livekit.Endpoint) bool {
	if (r.Kind != "" && r.Kind != t.Kind()) || (r.Identity != "" && r.Identity != owner.Name()) {
		return false
	}
	if r.ParticipantKind != nil && *r.ParticipantKind != owner.Participant().Kind {
		return false
	}
	if r.Sources == nil {
		return true
	}

	// A room's record does not know Track.Screen, and the rule of a SID has come from that record.
	info := livekit.Track{Kind: string(t.Kind()), Metadata: t.Metadata(), Screen: r.SID == "" && t.Screen()}.Info()
	return slices.Contains(r.Sources, info.Source) && (r.SID == "" || r.Name == info.Name)
}

// isLeftOver reports whether a track is of an earlier session of its peer.
func isLeftOver(t *sfu.Track, owner livekit.Endpoint) bool {
	profile, own := owner.Profile()
	return own && livekit.IsOfAnother(t.Metadata(), profile.SID)
}
