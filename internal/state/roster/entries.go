package roster

import (
	"cmp"
	"maps"
	"slices"
	"time"
)

const (
	// maxEnded bounds the entries that only keep an old disk from bringing a node back.
	maxEnded = 256
	// maxOverlap is how long before a graceful stop a rollout may have started the node's successor.
	maxOverlap = 15 * time.Minute
	// sameRollout is the time within which nodes that start are taken for each other's peers, not successors.
	sameRollout = time.Minute
)

// entry is the last decision about a name.
type entry struct {
	// Turn counts the decisions, so that no clock orders them.
	Turn      int    `json:"turn"`
	Gone      bool   `json:"gone,omitzero"`
	At        int64  `json:"at"`                 // in Unix milliseconds
	Successor string `json:"successor,omitzero"` // the node that has taken its place
}

// replaces prefers a member on a tie, because that hides no share.
func (e entry) replaces(old entry) bool {
	if e.Turn == old.Turn && e.Gone != old.Gone {
		return old.Gone
	}
	return cmp.Or(cmp.Compare(e.Turn, old.Turn), cmp.Compare(e.At, old.At), cmp.Compare(e.Successor, old.Successor)) > 0
}

// entries are by the name of the node. Copies merge to the same result in any order.
type entries map[string]entry

func (all entries) has(name string) bool {
	e, found := all[name]
	return found && !e.Gone
}

func (all entries) enter(name string) {
	all[name] = entry{Turn: all[name].Turn + 1, At: time.Now().UnixMilli()}
}

// end also wins against the first entry of a node that this copy has never had.
func (all entries) end(name, successor string) {
	all[name] = entry{Turn: max(all[name].Turn, 1) + 1, Gone: true, At: time.Now().UnixMilli(), Successor: successor}
}

func (all entries) merge(other entries) {
	for name, e := range other {
		if e.replaces(all[name]) {
			all[name] = e
		}
	}
}

func (all entries) prune() {
	if len(all) <= maxEnded {
		return
	}

	ended := slices.DeleteFunc(slices.Collect(maps.Keys(all)), all.has)
	slices.SortFunc(ended, func(a, b string) int { return cmp.Or(cmp.Compare(all[a].At, all[b].At), cmp.Compare(a, b)) })
	for _, name := range ended[:max(0, len(ended)-maxEnded)] {
		delete(all, name)
	}
}

// review ends the entry of a node that will not return under its name.
func (all entries) review(a Absentee, running []string) {
	switch {
	case !all.has(a.Node):
	case a.Removed:
		all.end(a.Node, "")
	case a.Delisted:
		if i := slices.IndexFunc(running, func(name string) bool { return all.succeeds(name, a) }); i >= 0 {
			all.end(a.Node, running[i])
		}
	}
}

// succeeds reports whether a node has come in place of an absent one. The nodes of DNS are named after their
// addresses, so a container that is replaced has another name.
func (all entries) succeeds(name string, a Absentee) bool {
	for _, e := range all {
		if e.Successor == name && e.At >= all[name].At {
			return false
		}
	}

	entered := time.UnixMilli(all[name].At)
	isLater := entered.Sub(time.UnixMilli(all[a.Node].At)) > sameRollout
	overlaps := a.Left && isLater && a.Since.Sub(entered) < maxOverlap
	return all.has(name) && (entered.After(a.Since) || overlaps)
}
