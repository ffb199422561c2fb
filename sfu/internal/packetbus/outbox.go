package packetbus

import (
	"slices"
	"time"
)

// outbox has the end of a room's own stream, for the other nodes.
type outbox struct {
	queue
	room    *room
	base    point // the last entry that was removed
	targets []*target
}

// point is an entry of an outbox, without its packet.
type point struct {
	number uint64
	at     time.Time
	end    int
}

// target is another node's progress in an outbox. Invariant: outbox.base ≤ acked ≤ sent.
type target struct {
	outbox      *outbox
	node        string
	acked, sent uint64
	// uninformed says that acked was set here, and dropped that the node may miss packets because of that.
	uninformed, dropped bool
	round               uint64
	progressAt, sentAt  time.Time
	queuedOn            *link
	leftAt              time.Time // zero: the node is in the room
	leftAfter           uint64
}

// sender has the costs of the packets that a port or the backend has in flight.
type sender struct {
	limit  int
	last   uint64
	flight []flight
	bytes  int
}

func (o *outbox) last() uint64 { return o.base.number + uint64(len(o.entries)) }

func (o *outbox) entry(n uint64) *entry { return o.entries[n-o.base.number-1] }

func (o *outbox) point(n uint64) point {
	if n <= o.base.number {
		return o.base
	}
	e := o.entry(n)
	return point{number: n, at: e.at, end: e.end}
}

// cost is that of the entries after one, up to another.
func (o *outbox) cost(after, to uint64) int { return o.point(to).end - o.point(after).end }

// blocks reports whether a sender must wait. One with nothing in flight never waits for the others.
func (o *outbox) blocks(s *sender, now time.Time) bool {
	settled, sent := o.room.own.admitted, o.last()
	for _, t := range o.targets {
		if t.leftAt.IsZero() && t.respondsWithin(stallLimit, now) {
			settled, sent = min(settled, t.acked), min(sent, t.sent)
		}
	}
	for len(s.flight) > 0 && s.flight[0].number <= settled {
		s.bytes -= shift(&s.flight).size
	}
	return s.bytes >= s.limit || s.bytes >= batchSize && o.cost(settled, o.last()) >= roomBacklog ||
		s != &o.room.backend && o.cost(sent, o.last()) >= unsentBacklog && s.hasBatchAfter(sent)
}

func (s *sender) hasBatchAfter(number uint64) bool {
	size := 0
	for i := len(s.flight) - 1; i >= 0 && s.flight[i].number > number && size < batchSize; i-- {
		size += s.flight[i].size
	}
	return size >= batchSize
}

func (o *outbox) add(from *sender, e *entry, now time.Time) {
	for _, t := range o.targets {
		if !t.waits() {
			t.progressAt = now
		}
		t.schedule()
	}
	e.end = o.point(o.last()).end + e.Cost()
	o.push(o.room.bus, e)
	from.last, from.bytes = e.number, from.bytes+e.Cost()
	from.flight = append(from.flight, flight{number: e.number, size: e.Cost()})
	o.trim(roomLimit)
}

func (o *outbox) target(node string) *target {
	for _, t := range o.targets {
		if t.node == node {
			return t
		}
	}
	return nil
}

func (o *outbox) share(nodes []string, now time.Time) {
	for _, node := range nodes {
		if o.target(node) == nil {
			start := o.start(now)
			t := &target{outbox: o, node: node, acked: start, sent: start, uninformed: start > 0, round: 1, progressAt: now}
			o.targets = append(o.targets, t)
			t.schedule()
		}
	}
	for _, t := range o.targets {
		if slices.Contains(nodes, t.node) {
			t.leftAt = time.Time{}
		} else if t.leftAt.IsZero() {
			t.leftAt, t.leftAfter = now, o.last()
		}
	}
}

// start is the last entry that a new node does not get. It gets all that any node lacks, because a
// session may be moving from that node.
func (o *outbox) start(now time.Time) uint64 {
	settled := max(o.room.own.admitted, o.base.number)
	for _, t := range o.targets {
		if t.link() != nil {
			settled = min(settled, t.acked)
		}
	}
	n := settled
	for n > o.base.number && now.Sub(o.entry(n).at) < replayTime && o.cost(n, settled) < replayLimit {
		n--
	}
	return n
}

func (o *outbox) acknowledge(node string, a ack, now time.Time) {
	t := o.target(node)
	if t == nil || max(a.Admitted, a.Received) > o.last() {
		return
	}
	if a.Admitted > t.acked || a.Admitted == t.acked && t.uninformed {
		t.acked, t.uninformed, t.dropped, t.progressAt = a.Admitted, false, false, now
	}
	if a.Repeat == t.round {
		t.sent = a.Received
		t.round++
	}
	if t.sent = max(t.sent, t.acked); t.sent < o.last() {
		t.schedule()
	}
}

func (o *outbox) trim(limit int) {
	for o.bytes > limit {
		o.dropOldest()
	}
}

func (o *outbox) dropOldest() {
	o.base = o.point(o.base.number + 1)
	o.pop(o.room.bus)
	for _, t := range o.targets {
		if n := o.base.number; t.acked < n {
			t.acked, t.sent, t.uninformed, t.dropped = n, max(t.sent, n), true, true
		}
	}
}

func (o *outbox) tick(now time.Time) {
	o.targets = slices.DeleteFunc(o.targets, func(t *target) bool {
		gone := !t.leftAt.IsZero() && now.Sub(t.leftAt) > lingerTime && t.acked >= t.leftAfter
		if gone {
			t.queuedOn = nil
		} else if t.waits() {
			t.schedule()
		}
		return gone
	})
	for len(o.entries) > 0 && !o.needs(o.entries[0], now) {
		o.dropOldest()
	}
}

func (o *outbox) needs(e *entry, now time.Time) bool {
	return now.Sub(e.at) < replayTime || e.number > o.room.own.admitted || slices.ContainsFunc(o.targets, func(t *target) bool {
		return t.acked < e.number && now.Sub(latest(e.at, t.progressAt)) < retention
	})
}

func (t *target) link() *link { return t.outbox.room.bus.links[t.node] }

func (t *target) respondsWithin(limit time.Duration, now time.Time) bool {
	return t.link() != nil && now.Sub(t.progressAt) < limit
}

func (t *target) waits() bool { return t.uninformed || t.acked < t.outbox.last() }

func (t *target) schedule() {
	if l := t.link(); l != nil && t.queuedOn != l {
		t.queuedOn = l
		l.turns = append(l.turns, t)
		l.wake()
	}
}

// next is nil if there is nothing to send now.
func (t *target) next(now time.Time) *batch {
	o := t.outbox
	b := &batch{Room: o.room.id, Stream: o.room.own.id, Base: t.acked, Dropped: t.dropped, After: t.sent, Round: t.round}
	if t.acked > 0 {
		b.BaseAge = now.Sub(o.point(t.acked).at)
	}
	for size := 0; t.sent < o.last() && o.cost(t.acked, t.sent) < streamCredit; t.sent++ {
		e := o.entry(t.sent + 1)
		if size += e.size(); size > batchSize && len(b.Items) > 0 {
			break
		}
		b.Items = append(b.Items, item{Packet: e.Packet, Age: now.Sub(e.at).Truncate(time.Millisecond), Listed: o.room.listed[e.From], Fence: e.fence})
	}
	if len(b.Items) == 0 && (!t.waits() || now.Sub(t.sentAt) < pollPeriod) {
		return nil
	}
	t.sentAt = now
	return b
}
