package ledger

import (
	"cmp"
	"slices"
	"time"

	"github.com/fjord-media/fjord/internal/state/nodes"
)

// When a node is paused or cut off, another continues its recording. Each may then end it, and take
// itself for the only writer. So a node that has seen another fall silent is in doubt until that one
// responds again. It delivers its meeting file without replacing an object, and keeps the composed
// files, because a store may be unable to refuse the other's replacement.
//
// When the nodes meet, the manifest has a part that no notification has covered. That reopens it, and
// one node joins all composed files that are left. So does a node that returns after missingWait.

// offers counts how often a composed file has become available.
func (m Manifest) offers() int {
	n := len(m.Returned)
	for _, p := range m.Parts {
		if p.Composed {
			n++
		}
	}
	return n
}

// without lists the composed files that are neither in an earlier file nor among these.
func (m Manifest) without(joined []string) (names []string) {
	for _, p := range m.Parts {
		if p.Composed && !slices.Contains(m.Joined, p.Name) && !slices.Contains(joined, p.Name) {
			names = append(names, p.Name)
		}
	}
	return names
}

// basis grows whenever a repeated join would have more to read or to wait for.
func (m Manifest) basis() int { return len(m.Parts) + m.offers() }

// latePart is the newest part that is left to join in a reopened manifest, and otherwise "".
func (m Manifest) latePart() string {
	if !m.reported() || m.Covered == 0 || m.offers() <= m.Covered {
		return ""
	}

	return slices.Max(append(m.without(nil), ""))
}

// finalPart is the part whose node joins and notifies.
func (m Manifest) finalPart() string { return cmp.Or(m.latePart(), m.Last, m.Newest()) }

// holds reports whether this node has delivered a meeting file in doubt, and has not released its parts.
func (e *entry) holds() bool { return e.Meeting != nil && len(e.Meeting.Held) > 0 }

// mayReopen reports whether this node could still have to join a closed recording.
func (e *entry) mayReopen() bool { return e.holds() || (e.Meeting != nil && !e.settled()) }

// noteSilence precedes each exchange, so that a node counts as returned only when its manifest is asked for.
func (l *Ledger) noteSilence(others nodes.Cluster) {
	silent, runs := others.Silent(), others.Others()
	responds := func(node string) bool {
		return slices.ContainsFunc(runs, func(r nodes.Run) bool { return r.Node == node })
	}

	l.mu.Lock()
	defer l.mu.Unlock()
	for _, e := range l.index.active() {
		m := e.Meeting
		if m == nil {
			continue
		}

		absent := slices.DeleteFunc(slices.Clone(m.Silent), responds)
		if !e.closed() {
			absent = union(absent, silent)
		}
		if !slices.Equal(absent, m.Silent) {
			m.Silent = absent
			l.write(e)
		}
	}
}

// releaseHeld ends the doubt when all nodes have said what they have, or after missingWait. l.mu is held.
func (l *Ledger) releaseHeld(e *entry, complete bool, idle time.Duration) {
	if !e.holds() || !e.closed() {
		return
	}

	resolved := complete && len(e.Meeting.Silent) == 0 && e.settled()
	if resolved || idle >= missingWait {
		l.merge(Manifest{Room: e.Room, Component: e.Component, Joined: e.Meeting.Held})
		e.Meeting.Held = nil
		l.publish(e)
	}
}
