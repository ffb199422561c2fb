package hostrec

import (
	"cmp"
	"encoding/json"
	"slices"
	"strings"

	"github.com/fjord-media/fjord/internal/room"
)

// Listing is the recordings of a room that one request may get.
type Listing struct {
	room         room.Room
	since, until int64
}

// Within has the recordings which began from a time in Unix microseconds on, such as the end of a meeting, and unless
// until is 0, up to that time in Unix milliseconds.
func Within(r room.Room, since, until int64) Listing { return Listing{r, since, until} }

// entry is a recording of a Listing.
type entry struct {
	start
	id string
}

// find reads no other entry.
func (l Listing) find(id string) (e entry, listed bool) {
	e.id = id
	if json.Unmarshal([]byte(l.room.Attributes[startKey+id]), &e.start) != nil {
		return e, false
	}

	isEarlier := max(e.Meeting, e.At*1000) < l.since // the end has a logical clock, which may be ahead
	isLater := l.until != 0 && e.At > l.until
	return e, !isEarlier && !isLater
}

// entries has the newest first.
func (l Listing) entries() (list []entry) {
	for name := range l.room.Attributes {
		if id, isStart := strings.CutPrefix(name, startKey); isStart {
			if e, listed := l.find(id); listed {
				list = append(list, e)
			}
		}
	}

	slices.SortFunc(list, func(a, b entry) int { return cmp.Or(cmp.Compare(b.At, a.At), cmp.Compare(a.id, b.id)) })
	return list
}
