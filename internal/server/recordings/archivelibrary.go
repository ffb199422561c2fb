package recordings

import (
	"errors"

	"github.com/fjord-media/fjord/internal/component/recording"
	"github.com/fjord-media/fjord/internal/services/archive"
)

// archiveLibrary implements archive.Library.
type archiveLibrary struct{ *recording.Library }

func (l archiveLibrary) List() ([]archive.Recording, error) {
	stored, err := l.Library.List()
	list := make([]archive.Recording, len(stored))
	for i, s := range stored {
		list[i] = archive.Recording{Room: s.Room, Part: s.Part, Started: s.Started, State: archive.State(s.State)}
		for _, f := range s.Files {
			list[i].Files = append(list[i].Files, archive.File(f))
		}
	}
	return list, err
}

func (l archiveLibrary) Delete(room, part string) error {
	err := l.Library.Delete(room, part)
	if errors.Is(err, recording.ErrRunning) {
		return archive.ErrRunning
	}
	return err
}
