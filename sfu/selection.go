package sfu

import (
	"slices"

	"github.com/fjord-media/fjord/sfu/internal/dialect"
	"github.com/fjord-media/fjord/sfu/internal/subscription"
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
func (s *session) setSelection(selection *dialect.Selection) {
	s.peer.rules.selection = selection
	s.selective.Store(selection != nil)
}

// notePublications lists an endpoint's tracks again if a notice may have changed them. Room.mu is held.
func (s *session) notePublications(n Notice) {
	if !s.selective.Load() {
		return
	}
	if joined, ok := n.(Joined); ok && s.join.ListsAllTracks {
		all := dialect.Publications{Endpoints: map[string][]*Track{}, Complete: true}
		for _, o := range joined.Others {
			if len(o.Tracks) > 0 || s.moves.arrived { // a client that has moved may have earlier lists
				all.Endpoints[o.ID] = o.Tracks
			}
		}
		s.post(func() { s.client.Room(all) })
	}
	if left, ok := n.(EndpointRemoved); ok && len(left.Tracks) == 0 && s.join.ListsAllTracks {
		return // the client has that empty list
	}
	owner := publisherOf(n)
	if owner == "" || owner == s.peer.id {
		return
	}
	list := s.peer.room.publicationsOf(owner)
	s.postNotice(func() {
		if s.join.ListsAllTracks {
			s.client.Room(*list)
			return
		}
		allowed := s.peer.rules.allowed(slices.Clone(list.Endpoints[owner]))
		s.client.Room(dialect.Publications{Endpoints: map[string][]*Track{owner: allowed}})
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
	case AudienceChanged:
		return n.Track.Owner()
	case absenceEnded:
		return n.ID
	case EndpointRemoved:
		return n.ID
	}
	return ""
}

func (s *session) changeSelection(selection dialect.Selection) {
	before := s.peer.rules
	s.setSelection(&selection)
	if before.selection == nil {
		s.listAllPublications()
	}
	s.roster.selectionChanged(before)
}

// allPublications is nil for a client without a selection.
func (s *session) allPublications() *dialect.Publications {
	if !s.selective.Load() || s.join.ListsAllTracks {
		return nil
	}
	return &dialect.Publications{Endpoints: subscription.ByOwner(s.peer.rules.allowed(s.peer.room.tracksExcept(s.peer.id))), Complete: true}
}

func (s *session) listAllPublications() {
	if all := s.allPublications(); all != nil {
		s.client.Room(*all)
	}
}

// allowed removes the tracks that the backend does not let the peer have, or that it cannot decrypt. Those
// with another audience stay, so that a client can choose one before it is admitted.
func (r Rules) allowed(tracks []*Track) []*Track {
	return slices.DeleteFunc(tracks, func(t *Track) bool { return !r.allows(t) || !r.canDecrypt(t) })
}
