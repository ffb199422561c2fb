package sfu

import (
	"slices"

	"github.com/fjord-media/fjord/sfu/signal"
)

// A client may choose among the tracks that its rules allow. It is notified only of those that it
// receives, like any client, so from its first selection on it also gets lists of all that it may choose.

// selects reports whether the client wants a track.
func (r Rules) selects(t *Track) bool {
	s := r.selection
	if s == nil {
		return true
	}
	if wanted, named := s.Tracks[t.ID()]; named {
		return wanted
	}
	if wanted, named := s.Endpoints[t.Owner()]; named {
		return wanted
	}
	return t.Kind() == Audio && s.Audio || t.Kind() == Video && s.Video
}

// setSelection takes nil for all tracks.
func (s *session) setSelection(selection *signal.Selection) {
	s.peer.rules.selection = selection
	s.selective.Store(selection != nil)
}

// changeSelection negotiates only if the client gets or loses a track.
func (s *session) changeSelection(selection signal.Selection) {
	if !s.extended {
		return
	}
	before := s.peer.rules
	if s.setSelection(&selection); before.selection == nil {
		s.listAllPublications()
	}
	changed := func(t *Track) bool { return before.Receives(t) != s.peer.rules.Receives(t) }
	// A pool's roster also has the tracks of absent endpoints.
	if s.pool != nil || slices.ContainsFunc(s.waiting, changed) || slices.ContainsFunc(s.otherTracks(), changed) {
		s.enforceSubscribe()
	}
}

func (s *session) otherTracks() (tracks []*Track) {
	r := s.peer.room
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, m := range r.members {
		if m.info.ID != s.peer.id {
			tracks = append(tracks, m.tracks...)
		}
	}
	return tracks
}

// allPublications is nil for a client without a selection.
func (s *session) allPublications() *signal.Publications {
	if !s.selective.Load() {
		return nil
	}
	all := &signal.Publications{Endpoints: map[string][]signal.Publication{}, Complete: true}
	s.addPublications(all, s.otherTracks())
	return all
}

func (s *session) listAllPublications() {
	if all := s.allPublications(); all != nil {
		s.tell(*all)
	}
}

func (s *session) addPublications(to *signal.Publications, tracks []*Track) {
	for _, t := range tracks {
		if s.peer.rules.allows(t) {
			to.Endpoints[t.Owner()] = append(to.Endpoints[t.Owner()], signal.Publication{
				TrackID: t.ID(), Kind: string(t.Kind()), Metadata: t.Metadata(), Source: t.config.Source, MutedBy: string(t.MutedBy()),
			})
		}
	}
}

// notePublications lists an endpoint's tracks again if a notice may have changed them. Room.mu is held.
func (s *session) notePublications(n Notice) {
	if !s.selective.Load() {
		return
	}
	owner := publisherOf(n)
	if owner == "" || owner == s.peer.id {
		return
	}
	var tracks []*Track
	if m := s.peer.room.member(owner); m != nil {
		tracks = slices.Clone(m.tracks)
	}
	s.post(func() {
		list := signal.Publications{Endpoints: map[string][]signal.Publication{owner: {}}}
		s.addPublications(&list, tracks)
		s.tell(list)
	})
}

func publisherOf(n Notice) string {
	switch n := n.(type) {
	case TracksPublished:
		return n.Endpoint
	case TracksUnpublished:
		return n.Endpoint
	case TrackUpdated:
		return n.Track.Owner()
	case TrackMuted:
		return n.Track.Owner()
	case absenceEnded:
		return n.ID
	case EndpointRemoved:
		return n.ID
	}
	return ""
}
