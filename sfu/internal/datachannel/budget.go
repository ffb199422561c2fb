package datachannel

import (
	"cmp"
	"fmt"
	"sync"
)

const (
	queueLimit  = 16 << 20
	budgetLimit = 256 << 20
)

// Budget bounds the reliable messages that wait on a node. A payload counts once, however many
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
		for _, messages := range q.messages {
			for _, m := range messages {
				size += entryCost + len(m)/b.holders[identify(m)]
			}
		}
		if size > most {
			largest, most = q, size
		}
	}
	return largest
}

// backlog is the reliable messages that wait for a channel to open, or for room in the flight.
type backlog struct {
	budget   *Budget
	fail     func(error) // empties it
	messages map[string][][]byte
	bytes    int
}

func (q *backlog) push(label string, message []byte) {
	b, id := q.budget, identify(message)
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.holders == nil {
		b.holders, b.backlogs = map[payloadID]int{}, map[*backlog]struct{}{}
	}
	if q.messages == nil {
		q.messages, b.backlogs[q] = map[string][][]byte{}, struct{}{}
	}
	q.messages[label] = append(q.messages[label], message)
	q.bytes, b.used = q.bytes+cost(message), b.used+entryCost
	if b.holders[id]++; b.holders[id] == 1 {
		b.used += len(message)
	}
}

func (q *backlog) pop(label string) []byte {
	b := q.budget
	b.mu.Lock()
	defer b.mu.Unlock()
	message := popLabel(q.messages, label)
	id := identify(message)
	q.bytes, b.used = q.bytes-cost(message), b.used-entryCost
	if b.holders[id]--; b.holders[id] == 0 {
		delete(b.holders, id)
		b.used -= len(message)
	}
	if q.bytes == 0 {
		q.messages = nil
		delete(b.backlogs, q)
	}
	return message
}

// take removes all messages.
func (q *backlog) take() map[string][][]byte {
	all := map[string][][]byte{}
	for label, messages := range q.messages {
		for range messages {
			all[label] = append(all[label], q.pop(label))
		}
	}
	return all
}
