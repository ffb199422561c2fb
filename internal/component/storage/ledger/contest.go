package ledger

import "slices"

// A store that allows no reads cannot tell whose object a key has. But every node gets the manifest of each
// recording with a meeting file at its start, whatever has started it. So the nodes note which keys two
// recordings have at one time, and neither writes those blindly. That needs no clock and no order of the uploads.

// learn is merge for a manifest that may name new keys. l.mu is held.
func (l *Ledger) learn(m Manifest) (e *entry, changed bool) {
	var known []string
	if before := l.entries[m.Component]; before != nil {
		known = before.Requested
	}

	e, changed = l.merge(m)
	for _, key := range e.Requested {
		if slices.Contains(known, key) {
			continue
		}
		for _, marked := range l.index.contest(e, key) {
			l.publish(marked)
		}
	}
	return e, changed
}

// contest marks a new key of a recording, unless all others with it have ended. It also marks it in those
// that may still upload. The marks stay, because the rival's manifest can expire before the upload.
func (x *index) contest(e *entry, key string) (marked []*entry) {
	mark := func(e *entry) {
		if !slices.Contains(e.Contested, key) {
			e.Contested = union(e.Contested, []string{key})
			marked = append(marked, e)
		}
	}

	for _, other := range x.active() {
		if other == e || !slices.Contains(other.Requested, key) {
			continue
		}
		if !other.Ended() {
			mark(e)
		}
		if !other.closed() {
			mark(other)
		}
	}
	return marked
}

// Contested implements store.Options.Contested.
func (l *Ledger) Contested(component, keyID string) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	e := l.entries[component]
	return e != nil && slices.Contains(e.Contested, keyID)
}
