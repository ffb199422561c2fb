package roomactor

import (
	"slices"

	"github.com/fjord-media/fjord/internal/base/actor"
	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/rooms/roomrecord"
)

// media applies what the media plane tells. Events of endpoints and tracks
// that the room does not know (any more) are late and mean nothing.
func (r *roomActor) media(self *actor.Self, e MediaEvent) {
	m := r.members.byID[e.Endpoint]
	switch {
	case m == nil:
		if c := r.component(e.Endpoint); c != nil {
			c.tracks = roomrecord.TracksAfter(c.tracks, e.trackEvent(), "")
			r.recordComponents(self)
		}
	case e.Kind == MediaMetadataUpdated:
		m.noteMetadata(e.Metadata)
		r.observe(self, m, room.PeerMetadataUpdated{Metadata: e.Metadata})
	case e.Kind == MediaEndpointCrashed:
		_ = self.System().Send(m.pid, mediaFailed{e.Err}) // no actor: it ended already
	default:
		r.observe(self, m, e.trackEvent())
	}
}

// trackEvent is nil for the other kinds.
func (e MediaEvent) trackEvent() room.Event {
	switch e.Kind {
	case MediaTrackAdded:
		return room.TrackAdded{Track: e.Track}
	case MediaTrackRemoved:
		return room.TrackRemoved{Track: e.Track}
	case MediaTrackMetadataUpdated:
		return room.TrackMetadataUpdated{Track: e.Track}
	}
	return nil
}

func findTrack(tracks []room.Track, id string) int {
	return slices.IndexFunc(tracks, func(t room.Track) bool { return t.ID == id })
}
