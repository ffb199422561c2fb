package packetbus

import (
	"slices"
	"time"
)

const (
	// batchSize bounds a message. A node that is receiving a long one over a slow path seems silent.
	batchSize = 16 << 10
	// lossyLife is how long a lossy packet may wait for a link.
	lossyLife = 300 * time.Millisecond
	// lossyReserve is added to the window for lossy packets, so that they do not wait for a transfer.
	lossyReserve = batchSize
)

// link is the exchange with one node. Rooms take turns in its window, and lossy packets get every other turn.
type link struct {
	bus    *Bus
	node   string
	due    bool
	window window
	clock  clock

	turns      []*target
	lossy      []lossyItem
	lossyBytes int
	lossyTurn  bool
	current    *batch // its parts are being sent

	seen     uint64
	parts    []byte
	response Message
	credits  []*room // whose lists are due
}

type lossyItem struct {
	item
	room string
}

func (l *link) wake() {
	if !l.due {
		l.due = true
		l.bus.due = append(l.bus.due, l)
	}
}

// addLossy drops the oldest packets if too many wait.
func (l *link) addLossy(room string, it item, now time.Time) {
	l.lossy = append(l.lossy, lossyItem{item: it, room: room})
	l.lossyBytes += it.Cost()
	l.dropLossy(now)
	l.wake()
}

func (l *link) dropLossy(now time.Time) {
	for len(l.lossy) > 0 && (l.lossyBytes > lossyBacklog || now.Sub(l.lossy[0].Sent) > lossyLife) {
		l.lossyBytes -= shift(&l.lossy).Cost()
		l.bus.Dropped++
	}
}

func (l *link) addAck(a ack) {
	l.response.Acks = append(slices.DeleteFunc(l.response.Acks, func(o ack) bool { return o.Stream == a.Stream }), a)
	l.wake()
}

func (l *link) addCredits(r *room) {
	if !slices.Contains(l.credits, r) {
		l.credits = append(l.credits, r)
		l.wake()
	}
}

// receive returns the message's batch, if it has one and no part of it was lost.
func (l *link) receive(m Message, now time.Time) *batch {
	l.window.seen(m.Seen, now)
	delay := l.clock.delay(m.Clock, now)
	l.wake()
	if m.Number == 0 {
		return nil
	}
	if m.Number != l.seen+1 {
		l.parts = nil
	}
	l.seen, l.response.Seen = m.Number, m.Number
	if len(l.parts)+len(m.Part) <= MaxCost {
		l.parts = append(l.parts, m.Part...)
	}
	b, parts := m.Batch, l.parts
	if b == nil {
		return nil
	}
	if l.parts = nil; b.Parts != len(parts) {
		return nil
	}
	for i := 0; b.Stream == 0 && i < len(b.Items); i++ {
		b.Items[i].Age += max(0, delay-b.Queued)
	}
	if len(parts) > 0 && len(b.Items) > 0 {
		b.Items[0].Payload = slices.Concat(parts, b.Items[0].Payload)
	}
	return b
}

// flush appends what may be sent now.
func (l *link) flush(list []Message, now time.Time) []Message {
	first := len(list)
	for len(l.credits) > 0 {
		l.response.Credits = append(l.response.Credits, shift(&l.credits).credits())
	}
	if r := l.response; r.Seen != 0 || r.Acks != nil || r.Credits != nil {
		r.Node, l.response = l.node, Message{}
		list = append(list, r)
	}
	l.dropLossy(now)
	for l.window.open() {
		if l.current == nil {
			l.current = l.nextBatch(now)
		}
		if l.current == nil {
			break
		}
		list = append(list, l.nextMessage(now))
	}
	for l.current == nil && len(l.lossy) > 0 && l.window.bytes < l.window.limit+lossyReserve {
		l.current = l.nextLossy(now)
		list = append(list, l.nextMessage(now))
	}
	if l.window.overdue(now) {
		list = append(list, Message{Node: l.node, Number: l.window.add(0, now)})
	}
	for i := first; i < len(list); i++ {
		list[i].Clock = l.clock.read(now)
	}
	return list
}

func (l *link) nextMessage(now time.Time) Message {
	b := l.current
	if len(b.Items) > 0 && len(b.Items[0].Payload) > batchSize {
		payload := b.Items[0].Payload
		b.Items[0].Payload, b.Parts = payload[batchSize:], b.Parts+batchSize
		return Message{Node: l.node, Number: l.window.add(batchSize, now), Part: payload[:batchSize]}
	}
	size := 64 // of the header
	for _, it := range b.Items {
		size += it.size()
	}
	l.current = nil
	return Message{Node: l.node, Number: l.window.add(size, now), Batch: b}
}

func (l *link) nextBatch(now time.Time) *batch {
	if l.lossyTurn = !l.lossyTurn; l.lossyTurn && len(l.lossy) > 0 {
		return l.nextLossy(now)
	}
	for len(l.turns) > 0 {
		t := shift(&l.turns)
		if t.queuedOn != l {
			continue
		}
		if b := t.next(now); b != nil {
			l.turns = append(l.turns, t)
			return b
		}
		t.queuedOn = nil
	}
	return l.nextLossy(now)
}

func (l *link) nextLossy(now time.Time) *batch {
	if len(l.lossy) == 0 {
		return nil
	}
	b := &batch{Room: l.lossy[0].room, Queued: l.window.queued(now)}
	for size := 0; len(l.lossy) > 0 && l.lossy[0].room == b.Room; {
		if size += l.lossy[0].size(); size > batchSize && len(b.Items) > 0 {
			break
		}
		it := shift(&l.lossy).item
		l.lossyBytes -= it.Cost()
		it.Age = (now.Sub(it.Sent) + l.window.rtt/2 + b.Queued).Truncate(time.Millisecond)
		b.Items = append(b.Items, it)
	}
	return b
}
