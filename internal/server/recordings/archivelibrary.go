package recordings

import (
	"errors"

	"github.com/fjord-media/fjord/internal/component/recording"
	"github.com/fjord-media/fjord/internal/services/archive"
)

// archiveLibrary implements archive.Library.
type archiveLibrary struct {
	*recording.Library
	deleted func(room, part string) // may be nil
}

func (l archiveLibrary) Names(room string) ([]archive.Recording, error) {
	stored, err := l.Library.Names(room)
	return allArchived(stored), err
}

func (l archiveLibrary) Newest(limit int, also map[[2]string]bool, inRoom func(string) bool) (_ []archive.Recording, omitted int, _ error) {
	stored, omitted, err := l.Library.Newest(limit, also, inRoom)
	return allArchived(stored), omitted, err
}

func allArchived(stored []recording.Stored) []archive.Recording {
	list := make([]archive.Recording, len(stored))
	for i, s := range stored {
		list[i] = archived(s)
	}
	return list
}

func (l archiveLibrary) Describe(room, part string) (archive.Recording, error) {
	stored, err := l.Library.Describe(room, part)
	return archived(stored), err
}

func archived(s recording.Stored) archive.Recording {
	r := archive.Recording{Room: s.Room, Part: s.Part, Started: s.Started, State: archive.State(s.State), Problem: s.Problem}
	for _, f := range s.Files {
		r.Files = append(r.Files, archive.File(f))
	}
	return r
}

func (l archiveLibrary) Delete(room, part string) error {
	err := l.Library.Delete(room, part)
	if errors.Is(err, recording.ErrRunning) {
		return archive.ErrRunning
	}
	if err == nil && l.deleted != nil {
		l.deleted(room, part)
	}
	return err
}
