package recordings

import (
	"slices"

	"github.com/fjord-media/fjord/internal/component/storage/ledger"
)

// stopAction is what a stopping node does for a meeting file that has not reached its destination.
type stopAction int

const (
	keepOnDisk       stopAction = iota // this disk is the file's destination
	reportUnfinished                   // an upload would race with that of the final file
	copyOnly                           // the node of a later part writes the file
	uploadOnly
	uploadAndCopy // a node that continues the recording late needs these parts for the whole file
)

func actionAtStop(u ledger.Unjoined, hasBucket, roomsMove bool) stopAction {
	switch {
	case !hasBucket:
		return keepOnDisk
	case u.Delivering:
		return reportUnfinished
	case !u.Latest:
		return copyOnly
	case !mayMove(u, roomsMove):
		return uploadOnly
	}
	return uploadAndCopy
}

// mayMove reports whether another node may still begin to continue a recording.
func mayMove(u ledger.Unjoined, roomsMove bool) bool { return u.Latest && u.Last == "" && roomsMove }

// partsToCopy returns the parts whose composed files are on this disk, and the node of the newest part, which joins them.
func partsToCopy(m ledger.Manifest, hasComposed func(room, part string) bool) (parts []ledger.Part, successor string) {
	parts = slices.DeleteFunc(slices.Clone(m.Parts), func(p ledger.Part) bool { return !hasComposed(m.Room, p.Name) })
	if len(parts) == 0 {
		return nil, ""
	}
	return parts, m.Parts[len(m.Parts)-1].Node
}
