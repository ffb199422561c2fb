package roomactor

import (
	"slices"

	"github.com/fjord-media/fjord/internal/rooms/roomrecord"
	"github.com/fjord-media/fjord/internal/rules/roomattr"
)

// passOnEnd tells the components if a change of the record has ended the meeting that they record.
func (r *roomActor) passOnEnd(updates []roomrecord.Update) {
	hasEnd := func(u roomrecord.Update) bool { return u.Attributes[roomattr.RecordingsEnd].Value != "" }
	if slices.ContainsFunc(updates, hasEnd) {
		noteEnd(r.record.Attributes(), r.components...)
	}
}

func noteEnd(attributes map[string]string, components ...*seated) {
	end := roomattr.LastEnd(attributes)
	for _, m := range components {
		m.seat.NoteEnd(end.Of(m.id))
	}
}
