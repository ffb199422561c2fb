package egress

import (
	"github.com/fjord-media/fjord/internal/component"
	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/rules/project"
)

// Records are indexed by these terms, so that a start, a stop and the sweep read no egress that has ended.
// Each has a space, which no room's id has.
const termOpen = "is open"

func termOf(p project.ID) string     { return "of " + string(p) }
func termOpenIn(id room.ID) string   { return "open in " + string(id) }
func termOpenWith(key string) string { return "open with " + key }
func termUsed(key string) string     { return "used " + key }

// isOpen reports whether an output may still run, or a webhook may be due.
func (r record) isOpen() bool { return r.Told != component.Ended || !r.reportedItsEnd() }

// Terms implements sharedrecord.Indexed.
func (r record) Terms() (terms []string) {
	if p := project.Of(r.Room); p != "" {
		terms = append(terms, termOf(p))
	}
	if r.isOpen() {
		terms = append(terms, termOpen, termOpenIn(r.Room))
	}
	if r.storedNothing() {
		return terms
	}

	for _, key := range r.scopedKeys() {
		terms = append(terms, termUsed(key))
		if r.isOpen() {
			terms = append(terms, termOpenWith(key))
		}
	}
	return terms
}
