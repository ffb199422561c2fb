package packetbus

import "time"

// entry is a packet, a fence or a gap.
type entry struct {
	Packet
	stream   *stream // nil: it is lossy
	number   uint64  // in the stream; of a gap, the last one that is missing
	at       time.Time
	received time.Time
	fence    *fence
	gap      gap
	listed   bool // see item.Listed

	index  Mark // in the order of admission on this node
	unread int  // ports that have it in their queue
	end    int  // in an outbox: the cost of the stream up to here
}

// gap says why packets of a stream are missing.
type gap uint8

const (
	_ gap = iota
	// gapBefore has those from before this node was in the room. Only a session that moves here misses them.
	gapBefore
	gapLost
)

// queue is a list of entries that counts towards the node's memory.
type queue struct {
	entries []*entry
	bytes   int
}

func (q *queue) push(b *Bus, e *entry) {
	q.entries = append(q.entries, e)
	q.bytes += e.Cost()
	b.bytes += e.Cost()
}

func (q *queue) pop(b *Bus) *entry {
	e := shift(&q.entries)
	q.bytes -= e.Cost()
	b.bytes -= e.Cost()
	return e
}

// shift removes the first element, and releases what it refers to.
func shift[T any](list *[]T) T {
	first := (*list)[0]
	clear((*list)[:1])
	if *list = (*list)[1:]; len(*list) == 0 {
		*list = nil
	}
	return first
}

func latest(a, b time.Time) time.Time {
	if a.After(b) {
		return a
	}
	return b
}
