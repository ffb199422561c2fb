package sfu

import (
	"iter"

	"github.com/fjord-media/fjord/sfu/internal/dialect"
	"github.com/fjord-media/fjord/sfu/internal/directory"
)

// enterDirectory adds a session that joins, and returns the entries that it starts from. r.mu is held.
func (r *Room) enterDirectory(p *pooledRoster) (*directory.Directory, []*dialect.Entry) {
	if r.directory == nil {
		r.directory = directory.New(directory.Options{Room: directoryRoom{r}, Lock: &r.mu, Pace: &r.runner.Pace, Now: r.engine.socket.Now, Crash: r.crash})
	}
	return r.directory, r.directory.Enter(p, p.size.Audio)
}

// noteInDirectory takes a notice for the whole room. r.mu is held.
func (r *Room) noteInDirectory(n Notice) {
	d := r.directory
	if d == nil {
		return
	}
	switch n := n.(type) {
	case EndpointAdded:
		d.Touch(n.Endpoint.ID)
	case EndpointUpdated:
		d.NoteUpdate(n.Endpoint.ID)
	case EndpointRemoved:
		d.Touch(n.ID)
	case absenceEnded:
		d.Touch(n.ID)
	case TracksPublished:
		d.NotePublished(n.Endpoint)
	case TracksUnpublished:
		d.Touch(n.Endpoint)
	case TrackUpdated:
		d.NoteUpdate(n.Track.Owner())
	case EncodingToggled:
		d.NoteUpdate(n.Track.Owner())
	case AudienceChanged:
		d.Touch(n.Track.Owner())
	case TrackMuted:
		d.NoteUpdate(n.Track.Owner())
	}
}

// directoryRoom implements directory.Room.
type directoryRoom struct{ r *Room }

func (d directoryRoom) Members() iter.Seq[EndpointState] { return d.r.listed }

func (d directoryRoom) Member(id string) EndpointState {
	m := d.r.member(id)
	return EndpointState{EndpointInfo: m.info, Tracks: m.tracks}
}

func (d directoryRoom) Absence(id string) (tracks []TrackInfo, absent bool) {
	if a := d.r.absent[id]; a != nil {
		return a.tracks, true
	}
	return nil, false
}
