package packetbus

import (
	"maps"
	"slices"
	"time"
)

// Cause says why a session may have missed a reliable packet.
type Cause string

// Causes.
const (
	SlowReceiver Cause = "slow-receiver"    // the session has not read it in time
	Stalled      Cause = "stalled-receiver" // its client has not kept minRate
	LinkOutage   Cause = "link-outage"      // its node could not pass it to this one
	Moved        Cause = "move"             // the session's new node does not have it
	NodeLost     Cause = "node-lost"        // the session continues from a checkpoint
)

// Mark is a point in the order in which a node has admitted a room's packets.
type Mark uint64

// Port is a session's place in a room.
type Port struct {
	// Name is what Packet.To calls it.
	Name string

	room       *room
	id         string
	wake       func(Mark)
	woken      Mark // 0: no Read is expected
	since      time.Time
	cursor     map[uint64]uint64 // see Saved; nil unless it has moved here
	queue      []*entry
	lossyBytes int
	lost       Cause
	sender     sender
	intake     intake
}

// Open adds the port of an endpoint. wake asks for a Read with its argument, and is not called again
// before that. It must not call the bus.
func (b *Bus) Open(room, id, name string, wake func(Mark), now time.Time) *Port {
	p := &Port{Name: name, room: b.room(room, now), id: id, wake: wake, since: now, sender: sender{limit: senderBacklog}}
	p.room.ports[p] = struct{}{}
	return p
}

// Close removes the port. What it has sent is still delivered.
func (p *Port) Close() {
	p.clear()
	delete(p.room.slow, p)
	if delete(p.room.ports, p); len(p.room.ports) == 0 {
		clear(p.room.listed)
	}
}

// Send reports false for a reliable packet that must be offered again later.
func (p *Port) Send(packet Packet, now time.Time) bool {
	packet.From = p.id
	return p.room.send(&p.sender, packet, false, now)
}

// Force is Send without waiting, for the last packets of a session that moves or has ended. It may follow Close.
func (p *Port) Force(packet Packet, now time.Time) {
	packet.From = p.id
	p.room.send(&p.sender, packet, true, now)
}

// Unread returns the mark for a Read of all that waits, if anything does.
func (p *Port) Unread() (Mark, bool) { return p.room.head, len(p.queue) > 0 }

// Read returns the packets up to a mark. Later ones may be from a sender of which the session has yet
// to learn. No packet comes with or after a cause.
func (p *Port) Read(to Mark) (list []Packet, lost Cause) {
	for len(p.queue) > 0 && p.queue[0].index <= to {
		list = append(list, p.take().Packet)
	}
	if to >= p.woken {
		p.woken = 0
	}
	if len(p.queue) > 0 {
		p.notify()
	}
	return list, p.lost
}

func (p *Port) take() *entry {
	e := shift(&p.queue)
	if e.unread--; e.stream == nil {
		p.lossyBytes -= e.Cost()
	}
	return e
}

func (p *Port) clear() {
	for len(p.queue) > 0 {
		p.take()
	}
}

func (p *Port) notify() {
	if p.woken == 0 {
		p.woken = p.room.head
		p.wake(p.woken)
	}
}

func (p *Port) lose(cause Cause) {
	if p.lost == "" {
		p.lost = cause
		p.clear()
		p.notify()
	}
}

// needs is false for what was sent before the session joined, and for what it got on another node.
func (p *Port) needs(s *stream, number uint64, at time.Time) bool {
	if last, ok := p.cursor[s.id]; ok {
		return number > last
	}
	return !at.Before(p.since)
}

func (p *Port) offer(e *entry) {
	switch {
	case p.lost != "" || e.fence != nil || e.stream != nil && !p.needs(e.stream, e.number, e.at):
	case e.gap == gapLost:
		p.lose(LinkOutage)
	case e.gap == gapBefore:
		// An old gap without a cursor is of a stream that this node has forgotten as idle.
		if _, begun := p.cursor[e.stream.id]; begun || p.cursor != nil && e.received.Sub(e.at) < idleLimit/2 {
			p.lose(Moved)
		}
	case e.From == p.id || !e.addresses(p.Name):
		p.intake.note(e, false)
	case e.stream == nil && p.lossyBytes >= lossyBacklog:
		p.room.bus.Dropped++
	default:
		if e.unread++; e.stream == nil {
			p.lossyBytes += e.Cost()
		}
		p.intake.note(e, true)
		p.queue = append(p.queue, e)
		p.notify()
	}
}

// Save describes the port for Restore on another node. Only Close or Depart may follow.
func (p *Port) Save(now time.Time) Saved {
	r := p.room
	// The limit on Age excludes the streams that this node has forgotten.
	saved := Saved{Cursor: map[uint64]uint64{}, Age: min(now.Sub(p.since), idleLimit/2), Lost: p.lost}
	if now.Sub(p.since) < idleLimit {
		maps.Copy(saved.Cursor, p.cursor)
	}
	for _, s := range r.streams {
		if last := max(s.admitted, p.cursor[s.id]); last > 0 {
			saved.Cursor[s.id] = last
		}
	}
	for _, e := range slices.Backward(p.queue) {
		if e.stream != nil {
			saved.Cursor[e.stream.id] = e.number - 1
		}
	}
	undelivered := slices.ContainsFunc(r.outbox.targets, func(t *target) bool { return t.dropped && t.link() != nil })
	if last := p.sender.last; last > r.outbox.base.number || last > 0 && undelivered {
		saved.Fence = &fence{Stream: r.own.id, Number: last, Age: now.Sub(r.outbox.point(last).at)}
	}
	return saved
}

// Restore directly follows Open. began is any time shortly before the Save, by this node's clock.
func (p *Port) Restore(saved Saved, began, now time.Time) {
	r := p.room
	p.since, p.cursor = began.Add(-saved.Age), saved.Cursor
	if saved.Lost != "" {
		p.lose(saved.Lost)
	}
	for _, s := range r.streams {
		if s.forgotten > 0 && p.needs(s, s.forgotten, s.forgottenAt) {
			p.lose(Moved)
		}
	}
	for _, e := range r.history.entries {
		p.offer(e)
	}
	if saved.Fence != nil {
		r.publish(&p.sender, &entry{fence: saved.Fence}, now)
	}
}
