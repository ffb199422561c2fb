package recordings

import (
	"errors"

	"github.com/fjord-media/fjord/internal/component/hls"
	"github.com/fjord-media/fjord/internal/services/archive"
)

// archiveCatalog implements archive.Catalog.
type archiveCatalog struct{ streams *hls.Streams }

func archivedStream(s hls.Stored) archive.Stream {
	return archive.Stream{ID: s.ID, Scope: s.Scope, Lives: s.Lives, Started: s.Started, Ended: s.Ended, Duration: s.Duration}
}

func (c archiveCatalog) List(room string) (list []archive.Stream) {
	for _, s := range c.streams.ListStored(room) {
		list = append(list, archivedStream(s))
	}
	return list
}

func (c archiveCatalog) Find(room, id string) (archive.FoundStream, bool) {
	s, ok := c.streams.FindStored(room, id)
	if !ok {
		return archive.FoundStream{}, false
	}

	found := archive.FoundStream{Stream: archivedStream(s.Stored), State: archive.Finished, Written: s.Written}
	if s.Open {
		found.State = archive.Running
	} else if s.Uploading {
		found.State = archive.Uploading
	}
	return found, true
}

func (c archiveCatalog) Size(room, id string) int64 { return c.streams.StoredSize(room, id) }

func (c archiveCatalog) Delete(room, id string) error {
	err := c.streams.DeleteStored(room, id)
	if errors.Is(err, hls.ErrInUse) {
		return archive.ErrInUse
	}
	return err
}
