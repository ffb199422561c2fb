package messagelog

import (
	"maps"
	"slices"
	"time"
)

// A node sends its stream to the other nodes of the room, or to one backup node if there are none.
// The streams of lost nodes are fetched with Ask.
const (
	// RetryPeriod is the period of Tick.
	RetryPeriod = 250 * time.Millisecond
	// backupWait is how long a message is unconfirmed before further nodes get it.
	backupWait   = 400 * time.Millisecond
	confirmLimit = 2 * time.Second
)

// Packet crosses between nodes as JSON: fields may be added, but not renamed. It may be lost.
type Packet struct {
	Node string `json:"-"` // the other end
	Room string
	// After is the position in the sender's stream that Entries follow, with the number 0 if it has no
	// earlier ones. It is zero in the response to Ask.
	After   Position `json:",omitzero"`
	Entries []Entry  `json:",omitzero"`
	// Ack responds to After. With Gap, the entries were not taken.
	Ack Position `json:",omitzero"`
	Gap bool     `json:",omitzero"`
	// Ask requests what follows Have, in all streams.
	Ask  bool   `json:",omitzero"`
	Have Cursor `json:",omitzero"`
	// Evicted has the last positions that the sender has dropped for space, at least EvictedAge ago.
	Evicted    Cursor        `json:",omitzero"`
	EvictedAge time.Duration `json:",omitzero"`
	// Offer says that the sender has messages, for which the receiver is to Ask.
	Offer bool `json:",omitzero"`
}

// follower is a node that gets this node's stream.
type follower struct {
	sent, acked uint64
	inRoom      bool
	rewound     bool // since the last tick; each packet in flight reports the same gap
}

type confirmation struct {
	number uint64
	since  time.Time
	done   func(bool)
}

// SetNodes names the other nodes that are reachable and have a log, the nearest first.
// When they change, the nearest gets all messages, because their second copy may be gone.
func (l *Log) SetNodes(nodes []string) {
	isNew := func(node string) bool { return !slices.Contains(l.nodes, node) }
	changed := len(nodes) != len(l.nodes) || slices.ContainsFunc(nodes, isNew)
	l.nodes = nodes
	if !changed || len(nodes) == 0 {
		return
	}

	for _, room := range slices.Sorted(maps.Keys(l.rooms)) {
		if len(l.rooms[room].entries) > 0 {
			l.outgoing = append(l.outgoing, Packet{Node: nodes[0], Room: room, Offer: true})
		}
	}
}

// Outgoing takes the packets that are to be sent.
func (l *Log) Outgoing() []Packet {
	packets := l.outgoing
	l.outgoing = nil
	return packets
}

// Share sends the other nodes of a room what they lack. It follows Append, and each change of the nodes.
func (l *Log) Share(room string, nodes []string, now time.Time) {
	r := l.rooms[room]
	if r == nil || r.last == 0 {
		return
	}
	targets := nodes
	if len(nodes) == 0 {
		targets = l.nodes[:min(1, len(l.nodes))]
	}
	for node, f := range r.followers {
		f.inRoom = slices.Contains(nodes, node)
	}
	for _, node := range targets {
		l.push(r, node, now)
		r.followers[node].inRoom = len(nodes) > 0
	}
}

func (l *Log) push(r *roomLog, node string, now time.Time) {
	if r.followers[node] == nil {
		r.followers[node] = &follower{}
	}
	f, p := r.followers[node], Packet{Node: node, Room: r.id, After: Position{r.stream, 0}}
	if f.sent == r.last {
		return
	}
	for _, e := range slices.Backward(r.entries) {
		if e.Position[0] != r.stream {
			continue
		}
		if e.Position[1] <= f.sent {
			p.After = e.Position
			break
		}
		e.Age = now.Sub(e.At)
		p.Entries = append(p.Entries, e)
	}
	slices.Reverse(p.Entries)
	if f.sent = r.last; p.Entries == nil { // they have expired
		f.acked = r.last
		return
	}
	if p.After[1] == 0 {
		r.describeEvictions(&p, now)
	}
	l.outgoing = append(l.outgoing, p)
}

// describeEvictions is for a packet whose entries may not follow what its receiver has.
func (r *roomLog) describeEvictions(p *Packet, now time.Time) {
	if len(r.evicted) > 0 {
		p.Evicted, p.EvictedAge = slices.Clone(r.evicted), now.Sub(r.evictedAt)
	}
}

// takeEvictions reports whether this node learns of messages that it will not get from the sender.
func (r *roomLog) takeEvictions(p Packet, now time.Time) (missed bool) {
	for _, last := range p.Evicted {
		if r.have.Lacks(last) {
			missed = r.noteEviction(last, now.Add(-max(p.EvictedAge, 0))) || missed
		}
	}
	return missed
}

// retry polls instead of sending entries again, so nothing piles up for a node that is silent.
func (l *Log) retry(r *roomLog, now time.Time) {
	for _, node := range slices.Sorted(maps.Keys(r.followers)) {
		f := r.followers[node]
		if f.rewound = false; f.acked < f.sent && (f.inRoom || slices.Contains(l.nodes, node)) {
			l.outgoing = append(l.outgoing, Packet{Node: node, Room: r.id, After: Position{r.stream, f.sent}})
		}
	}
	if len(r.waiting) > 0 && now.Sub(r.waiting[0].since) >= backupWait {
		for _, node := range l.nodes[:min(3, len(l.nodes))] {
			l.push(r, node, now)
		}
	}
}

func (r *roomLog) undelivered(e Entry) bool {
	if e.Position[0] != r.stream {
		return false
	}
	for _, f := range r.followers {
		if f.inRoom && f.acked < e.Position[1] {
			return true
		}
	}
	return len(r.waiting) > 0 && r.waiting[0].number <= e.Position[1]
}

func (l *Log) settle(r *roomLog, now time.Time) {
	var acked uint64
	for _, f := range r.followers {
		acked = max(acked, f.acked)
	}
	for len(r.waiting) > 0 {
		c := r.waiting[0]
		confirmed := c.number <= acked || len(l.nodes) == 0
		if !confirmed && now.Sub(c.since) < confirmLimit {
			return
		}
		r.waiting[0] = confirmation{}
		r.waiting = r.waiting[1:]
		c.done(confirmed)
	}
}

// Ask requests a room's messages that this node lacks from some nodes, or without any from all.
func (l *Log) Ask(room string, nodes ...string) {
	var have Cursor
	if r := l.rooms[room]; r != nil {
		have = slices.Clone(r.have)
	}
	if len(nodes) == 0 {
		nodes = l.nodes
	}
	for _, node := range nodes {
		l.outgoing = append(l.outgoing, Packet{Node: node, Room: room, Ask: true, Have: have})
	}
}

// Receive takes a packet, and returns the messages that are new to this node. With missed, the sender
// has dropped earlier ones; see Evicted.
func (l *Log) Receive(p Packet, now time.Time) (fresh []Entry, missed bool) {
	switch r := l.rooms[p.Room]; {
	case p.Offer:
		l.Ask(p.Room, p.Node)
	case !p.Ask && p.Ack[0] == 0:
		r = l.room(p.Room, now)
		missed = r.takeEvictions(p, now)
		return l.take(r, p, now), missed
	case r == nil:
	case p.Ask:
		l.respond(r, p, now)
	case p.Ack[0] == r.stream && r.followers[p.Node] != nil:
		f := r.followers[p.Node]
		if f.acked = min(p.Ack[1], r.last); p.Gap && !f.rewound {
			f.sent, f.rewound = f.acked, true
			l.push(r, p.Node, now)
		}
		l.settle(r, now)
	}
	return nil, false
}

func (l *Log) take(r *roomLog, p Packet, now time.Time) (fresh []Entry) {
	stream := p.After[0]
	gap := r.have.last(stream) < p.After[1]
	for _, e := range p.Entries {
		if !gap && r.have.Advance(e.Position) {
			e.At = now.Add(-max(e.Age, 0))
			l.add(r, e)
			fresh = append(fresh, e)
		}
	}
	if stream != 0 {
		l.outgoing = append(l.outgoing, Packet{Node: p.Node, Room: r.id, Ack: Position{stream, r.have.last(stream)}, Gap: gap})
	}
	return fresh
}

func (l *Log) respond(r *roomLog, ask Packet, now time.Time) {
	p := Packet{Node: ask.Node, Room: r.id}
	for _, e := range r.entries {
		if ask.Have.Lacks(e.Position) {
			e.Age = now.Sub(e.At)
			p.Entries = append(p.Entries, e)
		}
	}
	if slices.ContainsFunc(r.evicted, ask.Have.Lacks) {
		r.describeEvictions(&p, now)
	}
	if p.Entries != nil || p.Evicted != nil {
		l.outgoing = append(l.outgoing, p)
	}
}
