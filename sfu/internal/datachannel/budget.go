package datachannel

import (
	"cmp"
	"fmt"
	"sync"
)

const (
	// queueLimit is for the sources that cannot be slowed. The others stay far below it.
	queueLimit  = 32 << 20
	budgetLimit = 256 << 20
)

// Budget bounds the messages that wait on a node. A payload counts once, however many
// receivers it waits for. The zero value is ready.
type Budget struct {
	limit int // 0: budgetLimit

	mu       sync.Mutex // also guards each backlog against relieve
	used     int
	holders  map[payloadID]int
	backlogs map[*backlog]struct{} // those that are not empty
}

type payloadID struct {
	first *byte
	size  int
}

func identify(payload []byte) payloadID {
	if len(payload) == 0 {
		return payloadID{}
	}
	return payloadID{first: &payload[0], size: len(payload)}
}

// relieve fails the largest backlogs until the rest fits. The caller holds no lock.
func (b *Budget) relieve() {
	for q := b.excess(); q != nil; q = b.excess() {
		q.fail(fmt.Errorf("%w: the node's queues are full, and this is the largest", ErrOverflow))
	}
}

// excess returns the largest backlog while the budget is exceeded. Holders share a payload's size.
func (b *Budget) excess() (largest *backlog) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.used <= cmp.Or(b.limit, budgetLimit) {
		return nil
	}
	most := 0
	for q := range b.backlogs {
		size := 0
		for _, f := range q.flows {
			for _, m := range f.messages {
				size += entryCost + len(m.payload)/b.holders[identify(m.payload)]
			}
		}
		if size > most {
			largest, most = q, size
		}
	}
	return largest
}

// hold and release follow each change of a backlog. b.mu is held.
func (b *Budget) hold(q *backlog, payload []byte) {
	if b.holders == nil {
		b.holders, b.backlogs = map[payloadID]int{}, map[*backlog]struct{}{}
	}
	id := identify(payload)
	b.backlogs[q], b.used = struct{}{}, b.used+entryCost
	if b.holders[id]++; b.holders[id] == 1 {
		b.used += len(payload)
	}
}

func (b *Budget) release(q *backlog, payload []byte) {
	id := identify(payload)
	b.used -= entryCost
	if b.holders[id]--; b.holders[id] == 0 {
		delete(b.holders, id)
		b.used -= len(payload)
	}
	if len(q.flows) == 0 {
		delete(b.backlogs, q)
	}
}
