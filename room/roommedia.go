package room

import (
	"reflect"
	"slices"

	"github.com/fjord-media/fjord/internal/actor"
)

// media applies what the media plane tells. Events of endpoints and tracks
// that the room does not know (any more) are late and mean nothing.
func (r *roomActor) media(self *actor.Self, e MediaEvent) {
	i := r.state.find(e.Endpoint)
	if i < 0 {
		r.componentMedia(e)
		return
	}
	p := r.state.edit(i)
	owner := publisher{&p.Tracks, Endpoint{Peer: p.ID}}
	switch e.Kind {
	case MediaTrackAdded:
		if p.Status == Connected {
			r.trackAdded(owner, e.Track)
		}
	case MediaTrackRemoved:
		r.trackRemoved(owner, e.Track.ID)
	case MediaTrackMetadataUpdated:
		r.trackUpdated(owner, e.Track)
	case MediaMetadataUpdated:
		r.state.members[i].noteMetadata(e.Metadata)
		r.metadataUpdated(p, e.Metadata)
	case MediaEndpointCrashed:
		_ = self.System().Send(r.state.members[i].pid, mediaFailed{e.Err}) // no actor: it ended already
	}
}

// componentMedia is media for a component.
func (r *roomActor) componentMedia(e MediaEvent) {
	i := r.state.component(e.Endpoint)
	if i < 0 {
		return
	}
	c := &r.state.components[i]
	owner := publisher{&c.Tracks, Endpoint{Component: c.ID}}
	switch e.Kind {
	case MediaTrackAdded:
		r.trackAdded(owner, e.Track)
	case MediaTrackRemoved:
		r.trackRemoved(owner, e.Track.ID)
	case MediaTrackMetadataUpdated:
		r.trackUpdated(owner, e.Track)
	case MediaMetadataUpdated, MediaEndpointCrashed: // it has none; and its actor tells
	}
}

// publisher is whose tracks change.
type publisher struct {
	tracks   *[]Track // snapshots share them: never changed in place
	endpoint Endpoint
}

func (p publisher) find(id string) int { return findTrack(*p.tracks, id) }

func findTrack(tracks []Track, id string) int {
	return slices.IndexFunc(tracks, func(t Track) bool { return t.ID == id })
}

func (r *roomActor) trackAdded(p publisher, t Track) {
	if p.find(t.ID) >= 0 {
		return
	}
	*p.tracks = append(slices.Clip(*p.tracks), t)
	r.publish()
	r.entry.local.dispatch(TrackAdded{r.entry.id, p.endpoint, t})
}

func (r *roomActor) trackRemoved(p publisher, id string) {
	i := p.find(id)
	if i < 0 {
		return
	}
	t := (*p.tracks)[i]
	*p.tracks = slices.Delete(slices.Clone(*p.tracks), i, i+1)
	r.publish()
	r.entry.local.dispatch(TrackRemoved{r.entry.id, p.endpoint, t})
}

func (r *roomActor) trackUpdated(p publisher, t Track) {
	i := p.find(t.ID)
	if i < 0 {
		return
	}
	*p.tracks = slices.Clone(*p.tracks)
	(*p.tracks)[i].Metadata, (*p.tracks)[i].MutedBy = t.Metadata, t.MutedBy
	r.publish()
	r.entry.local.dispatch(TrackMetadataUpdated{r.entry.id, p.endpoint, (*p.tracks)[i]})
}

func (r *roomActor) metadataUpdated(p *Peer, metadata any) {
	if p.Status != Connected || p.Metadata != nil && reflect.DeepEqual(p.Metadata, metadata) {
		return
	}
	p.Metadata = metadata
	r.publish()
	r.entry.local.dispatch(PeerMetadataUpdated{r.entry.id, p.ID, metadata, p.Identity})
}
