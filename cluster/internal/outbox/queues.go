package outbox

import (
	"cmp"
	"iter"
	"maps"
	"slices"

	"github.com/fjord-media/fjord/internal/room"
)

// Entry is a webhook that has not been delivered yet.
type Entry struct {
	room.Webhook
	Time int64 // of a hybrid logical clock: later than all entries that its node had received
	// Marker says that the entry has only its id, room and time. It orders webhooks, and cannot be adopted.
	Marker bool `json:",omitzero"`
}

func (e Entry) marker() Entry {
	return Entry{ID: e.ID, Room: e.Room, Time: e.Time, Marker: true}
}

func markers(entries []Entry) (list []Entry) {
	for _, e := range entries {
		list = append(list, e.marker())
	}
	return list
}

// overhead is about what an entry takes in memory beside its texts, in bytes.
const overhead = 256

func (e Entry) size() int {
	return len(e.ID) + len(e.Room) + len(e.URL) + len(e.Body) + overhead
}

func compare(a, b Entry) int { return cmp.Or(cmp.Compare(a.Time, b.Time), cmp.Compare(a.ID, b.ID)) }

// queues is a set of entries.
type queues struct {
	byRoom map[room.ID][]Entry // sorted, never empty
	bytes  int
}

func newQueues() *queues { return &queues{byRoom: map[room.ID][]Entry{}} }

func (q *queues) has(e Entry) bool {
	_, found := slices.BinarySearchFunc(q.byRoom[e.Room], e, compare)
	return found
}

func (q *queues) add(e Entry) {
	list := q.byRoom[e.Room]
	if i, found := slices.BinarySearchFunc(list, e, compare); !found {
		q.byRoom[e.Room] = slices.Insert(list, i, e)
		q.bytes += e.size()
	} else if list[i].Marker {
		q.bytes += e.size() - list[i].size()
		list[i] = e
	}
}

func (q *queues) remove(e Entry) {
	list := q.byRoom[e.Room]
	i, found := slices.BinarySearchFunc(list, e, compare)
	if !found {
		return
	}
	q.bytes -= list[i].size()
	switch {
	case len(list) == 1:
		delete(q.byRoom, e.Room)
	case i == 0: // the usual case must not move a whole backlog
		list[0], q.byRoom[e.Room] = Entry{}, list[1:]
	default:
		q.byRoom[e.Room] = slices.Delete(list, i, i+1)
	}
}

func (q *queues) first(id room.ID) (Entry, bool) {
	if list := q.byRoom[id]; list != nil {
		return list[0], true
	}
	return Entry{}, false
}

// firstAfter returns the entry that follows e in its room.
func (q *queues) firstAfter(e Entry) (Entry, bool) {
	list := q.byRoom[e.Room]
	i, found := slices.BinarySearchFunc(list, e, compare)
	if found {
		i++
	}
	if i == len(list) {
		return Entry{}, false
	}
	return list[i], true
}

func (q *queues) rooms() []room.ID { return slices.Sorted(maps.Keys(q.byRoom)) }

func (q *queues) all() iter.Seq[Entry] {
	return func(yield func(Entry) bool) {
		for _, id := range q.rooms() {
			for _, e := range q.byRoom[id] {
				if !yield(e) {
					return
				}
			}
		}
	}
}

// take collects entries other than markers until their total size reaches bytes.
func take(entries iter.Seq[Entry], bytes int) (batch []Entry) {
	for e := range entries {
		if e.Marker {
			continue
		}
		batch = append(batch, e)
		if bytes -= e.size(); bytes <= 0 {
			break
		}
	}
	return batch
}
