package ledger

import (
	"slices"
)

// Unjoined is a recording whose meeting file has not reached its destination when this node stops.
type Unjoined struct {
	Job
	// Latest says that this node has written the newest part, so no other node is known to continue it.
	Latest bool
	// Delivering says that this node still writes or uploads the final file.
	Delivering bool
}

// BeginStop keeps this node from ending the suspended recordings that have a meeting file, however
// long its uploads take. Its next start may continue them.
func (l *Ledger) BeginStop() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.leaving = true
}

// Stop lists the unjoined recordings of which this node has written or stored a part. No join begins
// after it: that would race with the caller's upload.
func (l *Ledger) Stop() []Unjoined {
	return slices.DeleteFunc(l.stop(), func(u Unjoined) bool {
		stored := func(p Part) bool { return p.Composed && l.options.Stored(u.Room, p.Name) }
		return u.Order == "" && !slices.ContainsFunc(u.Parts, stored)
	})
}

// stop lists all recordings that are not closed.
func (l *Ledger) stop() (list []Unjoined) {
	busy := l.busy()
	defer l.Flush()
	l.mu.Lock()
	defer l.mu.Unlock()
	l.stopping = true
	for _, e := range l.entries {
		if e.closed() {
			continue
		}
		u := Unjoined{Manifest: e.Manifest, Part: e.finalPart(), Partial: true}
		if m := e.Meeting; m != nil {
			uploading := func(p Part) bool { return p.Name == u.Part && p.Location == "" && p.Node == l.options.Node }
			u.Order, u.Latest = m.order, slices.Contains(e.Own, u.Part) || slices.ContainsFunc(e.Parts, uploading)
			u.Lacking = len(m.Silent) > 0
			u.Delivering = m.joining || m.Result.Size > 0 && slices.Contains(busy, e.Component)
		}
		list = append(list, u)
	}
	return list
}

// NoteKey sets Manifest.Key, after the upload of a preliminary file.
func (l *Ledger) NoteKey(room, component, key string) {
	defer l.Flush()
	l.mu.Lock()
	defer l.mu.Unlock()
	if e, changed := l.merge(Manifest{Room: room, Component: component, Key: key}); changed {
		l.publish(e)
	}
}
