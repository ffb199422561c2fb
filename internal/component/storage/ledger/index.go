package ledger

import (
	"iter"
	"maps"
	"slices"
)

// index has the few entries that a start, an exchange and a page of recordings need, so that these do
// not read the recordings that have ended.
type index struct {
	changed   map[*entry]bool // since active has last found them at rest
	continued map[*entry]bool // with several parts
	rested    int             // deletions from changed
}

// note follows each change of a manifest.
func (x *index) note(e *entry) {
	x.changed[e] = true
	if len(e.Parts) > 1 {
		x.continued[e] = true
	}
}

func (x *index) remove(e *entry) {
	delete(x.changed, e)
	delete(x.continued, e)
}

// active yields the entries that may need work, by component. Only a change makes another one need it.
func (x *index) active() iter.Seq2[string, *entry] {
	return func(yield func(string, *entry) bool) {
		for e := range x.changed {
			atRest := e.closed() && e.Meeting == nil && e.sent >= e.revision
			if atRest {
				delete(x.changed, e)
				x.rested++
			} else if !yield(e.Component, e) {
				return
			}
		}

		if x.rested > len(x.changed) { // a map keeps its size, and an iteration costs that
			x.changed, x.rested = maps.Collect(maps.All(x.changed)), 0
		}
	}
}

// IsOpen reports whether a part's recording may still be continued or joined, on any node.
func (l *Ledger) IsOpen(room, part string) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, e := range l.index.active() {
		hasPart := e.Room == room && slices.ContainsFunc(e.Parts, func(p Part) bool { return p.Name == part })
		if hasPart && (!e.closed() || e.holds()) {
			return true
		}
	}
	return false
}
