package packetbus

import (
	"slices"
	"time"
)

// room admits the streams of all nodes. It outlasts its ports, so that a sender's last packets still leave.
type room struct {
	bus     *Bus
	id      string
	ports   map[*Port]struct{}
	listed  map[string]bool
	streams []*stream
	own     *stream
	outbox  outbox
	backend sender
	history queue // includes every reliable packet that a port has not read
	head    Mark
	usedAt  time.Time

	slow                map[*Port]struct{} // those whose intake has accounts
	slowAt, announcedAt time.Time
	grants              map[string]grant // by node
}

// stream is what this node has of one node's reliable packets.
type stream struct {
	id                 uint64
	node               string // empty: this one, or not known yet
	received, admitted uint64
	held               queue // those in between
	lastAt             time.Time
	activeAt           time.Time
	forgotten          uint64 // the last one that has left the history
	forgottenAt        time.Time
	repeat             uint64 // see ack.Repeat
}

// room finds or makes one.
func (b *Bus) room(id string, now time.Time) *room {
	r := b.rooms[id]
	if r == nil {
		r = &room{bus: b, id: id, ports: map[*Port]struct{}{}, listed: map[string]bool{}, backend: sender{limit: backendBacklog}}
		r.slow, r.grants = map[*Port]struct{}{}, map[string]grant{}
		b.lastStream++
		r.own, r.outbox.room = r.stream(b.lastStream, now), r
		r.outbox.share(b.shares[id], now)
		b.rooms[id] = r
	}
	r.usedAt = now
	return r
}

// stream finds or makes one.
func (r *room) stream(id uint64, now time.Time) *stream {
	for _, s := range r.streams {
		if s.id == id {
			return s
		}
	}
	s := &stream{id: id, activeAt: now}
	r.streams = append(r.streams, s)
	return s
}

func (r *room) send(from *sender, p Packet, force bool, now time.Time) bool {
	switch {
	case !p.Reliable:
		p.Sent = now
		r.deliver(&entry{Packet: p})
		for _, node := range r.bus.shares[r.id] {
			if l := r.bus.links[node]; l != nil {
				l.addLossy(r.id, item{Packet: p, Listed: r.listed[p.From]}, now)
			}
		}
	case !force && (r.outbox.blocks(from, now) || !r.hasCredit(from, p, now)):
		return false
	default:
		r.publish(from, &entry{Packet: p}, now)
	}
	return true
}

func (r *room) publish(from *sender, e *entry, now time.Time) {
	e.number, e.at = r.own.received+1, now
	r.hold(r.own, e, now)
	r.outbox.add(from, e, now)
	r.advance(now)
}

func (r *room) hold(s *stream, e *entry, now time.Time) {
	s.lastAt = latest(s.lastAt, e.at) // a port that gets one packet must get all later ones
	e.stream, e.at, e.received = s, s.lastAt, now
	s.received, s.activeAt = e.number, now
	s.held.push(r.bus, e)
}

func (r *room) receive(node string, b *batch, now time.Time) {
	if b.Stream == 0 {
		r.receiveLossy(b.Items, now)
		return
	}
	s := r.stream(b.Stream, now)
	if s == r.own {
		return
	}
	s.node = node
	if b.Base > s.received {
		e := &entry{number: b.Base, at: now.Add(-b.BaseAge), gap: gapBefore}
		if b.Dropped || s.received > 0 {
			e.gap = gapLost
		}
		r.hold(s, e, now)
	}
	if b.After > s.received {
		s.repeat = b.Round
	}
	for i, it := range b.Items { // what does not fit is retransmitted
		if n := b.After + uint64(i) + 1; n == s.received+1 && s.held.bytes < 2*streamCredit && r.bus.bytes < nodeLimit+streamCredit {
			r.hold(s, &entry{Packet: it.Packet, number: n, at: now.Add(-it.Age), fence: it.Fence, listed: it.Listed}, now)
		}
	}
	r.advance(now)
	r.acknowledge(s)
}

func (r *room) receiveLossy(items []item, now time.Time) {
	for _, it := range items {
		if it.Listed && r.lacks(it.From) {
			r.bus.Dropped++
		} else {
			it.Sent = now.Add(-it.Age)
			r.deliver(&entry{Packet: it.Packet})
		}
	}
}

func (r *room) lacks(endpoint string) bool { return len(r.ports) > 0 && !r.listed[endpoint] }

func (r *room) acknowledge(s *stream) {
	if l := r.bus.links[s.node]; l != nil {
		l.addAck(ack{Room: r.id, Stream: s.id, Admitted: s.admitted, Received: s.received, Repeat: s.repeat})
		if len(r.slow) > 0 {
			l.addCredits(r)
		}
	}
}

// advance admits all that need not wait. One stream's progress may open another's fence.
func (r *room) advance(now time.Time) {
	for again := true; again; {
		again = false
		for _, s := range r.streams {
			before := s.admitted
			for len(s.held.entries) > 0 && r.ready(s.held.entries[0], now) {
				e := s.held.pop(r.bus)
				s.admitted = e.number
				r.history.push(r.bus, e)
				r.deliver(e)
			}
			if s.admitted != before {
				again = true
				r.acknowledge(s)
			}
		}
	}
	r.trimHistory(roomLimit)
	r.bus.shrink()
}

// ready reports whether an entry may be admitted. It gives up the packets before a fence if they stop coming.
func (r *room) ready(e *entry, now time.Time) bool {
	if e.fence == nil {
		return !e.listed || !r.lacks(e.From) || now.Sub(e.received) >= holdLimit
	}
	s := r.stream(e.fence.Stream, now)
	if s != r.own && s.received < e.fence.Number && now.Sub(latest(e.received, s.activeAt)) >= holdLimit {
		r.hold(s, &entry{number: e.fence.Number, at: e.at.Add(-e.fence.Age), gap: gapLost}, now)
	}
	// The limit is for a faulty node, whose fences may wait for each other.
	return s.admitted >= e.fence.Number || now.Sub(latest(e.received, s.activeAt)) >= idleLimit
}

func (r *room) deliver(e *entry) {
	r.head++
	e.index = r.head
	for p := range r.ports {
		p.offer(e)
	}
}

func (r *room) kept() int { return r.history.bytes + r.outbox.bytes }

func (r *room) trimHistory(limit int) {
	for r.history.bytes > limit {
		r.forgetOldest()
	}
}

func (r *room) forgetOldest() {
	e := r.history.pop(r.bus)
	e.stream.forgotten, e.stream.forgottenAt = e.number, e.at
	if e.unread == 0 {
		return
	}
	for p := range r.ports {
		if slices.Contains(p.queue, e) {
			p.lose(SlowReceiver)
		}
	}
}

// tick reports whether the room is still needed.
func (r *room) tick(now time.Time) bool {
	r.advance(now)
	r.outbox.tick(now)
	r.tickCredits(now)
	for len(r.history.entries) > 0 {
		if e := r.history.entries[0]; e.unread > 0 || len(r.bus.links) > 0 && now.Sub(e.received) < retention {
			break
		}
		r.forgetOldest()
	}
	r.streams = slices.DeleteFunc(r.streams, func(s *stream) bool {
		if s == r.own || s.forgotten < s.received || now.Sub(s.activeAt) <= idleLimit {
			return false
		}
		for p := range r.ports {
			delete(p.cursor, s.id)
		}
		return true
	})
	if len(r.ports) > 0 || r.kept() > 0 || slices.ContainsFunc(r.streams, func(s *stream) bool { return s.held.bytes > 0 }) {
		r.usedAt = now
	}
	return now.Sub(r.usedAt) < idleLimit
}
