package recordings

import (
	"context"
	"slices"

	"github.com/fjord-media/fjord/internal/component/storage/ledger"
	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/services/hostrec"
)

// noteDeletion takes a recording off its room's list when its last part has been deleted. It does not block. It need not
// succeed, because a host's request for the files does the same.
func (s *Service) noteDeletion(id, part string) {
	c := s.opts.Cluster()
	if c == nil {
		return
	}

	s.opts.Group.GoOwned("host recording", nil, func(ctx context.Context) error {
		list := hostrec.Index{Rooms: c.Anywhere(), Archive: s.Archive}
		if err := list.NoteDeletion(ctx, room.ID(id), s.partsWith(id, part)); err != nil {
			s.main.Debug("cannot take a deleted recording off the list of its room", "room_id", id, "error", err)
		}
		return nil
	})
}

// partsWith names all parts of the recording that has one.
func (s *Service) partsWith(id, part string) []string {
	names := []string{part}
	for _, m := range s.Ledger.Manifests(id) {
		if slices.ContainsFunc(m.Parts, func(p ledger.Part) bool { return p.Name == part }) {
			for _, p := range m.Parts {
				names = append(names, p.Name)
			}
		}
	}
	return names
}
