package drain

import (
	"slices"

	"github.com/fjord-media/fjord/internal/services/diskcopy"
	"github.com/fjord-media/fjord/internal/wire/overview"
)

// inventory is what would be lost with this node's disk.
type inventory struct {
	diskcopy.Survey
	list []overview.Unshared
}

// placeInList orders an inventory by kind. The files come last, in the order of the survey.
func placeInList(kind string) int {
	first := []string{
		overview.UnsharedKey, overview.UnsharedEvents, overview.UnsharedRecord, overview.UnsharedUpload, overview.UnsharedNotification, overview.UnsharedRoom,
	}
	if at := slices.Index(first, kind); at >= 0 {
		return at
	}
	return len(first)
}

func (inv inventory) copyable() (items []diskcopy.Item) {
	for _, i := range inv.Unshared {
		if i.Kind != overview.UnsharedSource {
			items = append(items, i)
		}
	}
	return items
}

func (inv inventory) bytesToCopy() (bytes int64) {
	for _, u := range inv.list {
		if u.Copyable && !u.Pending {
			bytes += u.Bytes
		}
	}
	return bytes
}
