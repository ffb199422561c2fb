package packetbus

import (
	"maps"
	"slices"
	"time"

	"github.com/fjord-media/fjord/internal/rules/admit"
)

// Limits in bytes, as Packet.Cost counts them.
const (
	// MaxCost leaves 64 KiB for the receivers' names beside the largest payload.
	MaxCost = 320 << 10
	// A sender waits while this much of its own, or of the whole room, is unacknowledged.
	senderBacklog, roomBacklog = 1 << 20, 8 << 20
	// backendBacklog is larger, because the backend cannot wait.
	backendBacklog = 4 << 20
	// A sender also waits while this much is queued for a link, because the other senders wait behind it.
	unsentBacklog = 128 << 10
	// streamCredit bounds what a node has received of a stream, but not admitted.
	streamCredit = 2 << 20
	// lossyBacklog bounds the lossy packets that wait for one port or link.
	lossyBacklog = 512 << 10
	// roomLimit bounds a room's history, and its outbox: eight seconds of the fastest sender.
	roomLimit = 32 << 20
	nodeLimit = 128 << 20
	// replayLimit bounds the acknowledged packets for a node that is new to the room.
	replayLimit = 1 << 20
)

const (
	// replayTime covers the delay with which this node learns of a room's first peer on another.
	replayTime = 2 * time.Second
	// pollPeriod is how long a response may take before it is requested again.
	pollPeriod = time.Second
	// stallLimit is how long senders wait for a node that acknowledges nothing.
	stallLimit = 3 * time.Second
	// pauseLimit is how long a node that stops waits for one. It covers a pause, and the response after it.
	pauseLimit = admit.LongestPause + time.Second
	// holdLimit is how long a packet waits for its sender to be listed, and a fence for a silent stream.
	// While UDP is blocked between two nodes, a packet can therefore precede its sender's join. On the way to the
	// client, either can also overtake the other, because packets use the data channel and joins the websocket.
	holdLimit = 5 * time.Second
	// lingerTime is how long a node still gets packets after it has left the room. It may return.
	lingerTime = 10 * time.Second
	// retention is how long packets are kept for sessions that move, and for a stalled node.
	retention = 30 * time.Second
	// idleLimit is how long unused rooms and streams are remembered.
	idleLimit = 2 * time.Minute
)

// Bus is the state of one node.
type Bus struct {
	// Dropped counts the copies of lossy packets that were not passed on.
	Dropped int64

	lastStream uint64
	rooms      map[string]*room
	shares     map[string][]string // by room; a room has no other state until it has a port or a packet
	links      map[string]*link
	due        []*link // those that may have something to send
	bytes      int     // of all queues of entries
}

// New returns a bus that numbers its streams from a random seed.
func New(seed uint64) *Bus {
	return &Bus{lastStream: seed >> 1, rooms: map[string]*room{}, shares: map[string][]string{}, links: map[string]*link{}}
}

// SetNode says whether a node is alive and has announced that it takes messages.
func (b *Bus) SetNode(name string, takes bool) {
	switch l := b.links[name]; {
	case takes && l == nil:
		b.links[name] = &link{bus: b, node: name, window: window{limit: firstWindow}}
	case !takes && l != nil:
		delete(b.links, name)
		b.due = slices.DeleteFunc(b.due, func(o *link) bool { return o == l })
	}
}

// Share names the other nodes of a room.
func (b *Bus) Share(id string, nodes []string, now time.Time) {
	if b.shares[id] = nodes; len(nodes) == 0 {
		delete(b.shares, id)
	}
	if r := b.rooms[id]; r != nil {
		r.outbox.share(nodes, now)
	}
}

// SetListed says whether the room's sessions on this node know an endpoint. It has no effect on a
// room without ports, so it must be repeated after Open.
func (b *Bus) SetListed(id, endpoint string, listed bool, now time.Time) {
	switch r := b.rooms[id]; {
	case r == nil || len(r.ports) == 0 || r.listed[endpoint] == listed:
	case listed:
		r.listed[endpoint] = true
		r.advance(now)
	default:
		delete(r.listed, endpoint)
	}
}

// Send is Port.Send for the backend.
func (b *Bus) Send(id string, p Packet, now time.Time) bool {
	if b.rooms[id] == nil && len(b.links) == 0 && b.shares[id] == nil {
		return true
	}
	r := b.room(id, now)
	return r.send(&r.backend, p, false, now)
}

// Receive takes a message of another node.
func (b *Bus) Receive(m Message, now time.Time) {
	l := b.links[m.Node]
	if l == nil {
		return
	}
	for _, a := range m.Acks {
		if r := b.rooms[a.Room]; r != nil && r.own.id == a.Stream {
			r.outbox.acknowledge(m.Node, a, now)
		}
	}
	for _, c := range m.Credits {
		if r := b.rooms[c.Room]; r != nil {
			r.grants[m.Node] = grant{list: c.List, at: now}
		}
	}
	if complete := l.receive(m, now); complete != nil {
		b.room(complete.Room, now).receive(m.Node, complete, now)
	}
}

// Due reports whether Outgoing may have messages.
func (b *Bus) Due() bool { return len(b.due) > 0 }

// Outgoing returns the messages to send, in order.
func (b *Bus) Outgoing(now time.Time) (list []Message) {
	for _, l := range b.due {
		list = l.flush(list, now)
		l.due = false
	}
	b.due = nil
	return list
}

// Awaited lists the nodes that have yet to acknowledge a packet, unless they have been stalled for longer than a pause.
func (b *Bus) Awaited(now time.Time) (nodes []string) {
	for _, r := range b.rooms {
		for _, t := range r.outbox.targets {
			if t.waits() && t.respondsWithin(pauseLimit, now) && !slices.Contains(nodes, t.node) {
				nodes = append(nodes, t.node)
			}
		}
	}
	return nodes
}

// Active reports whether the bus needs Tick, several times a second.
func (b *Bus) Active() bool { return len(b.rooms) > 0 }

// Tick retransmits, and drops what has expired.
func (b *Bus) Tick(now time.Time) {
	maps.DeleteFunc(b.rooms, func(_ string, r *room) bool { return !r.tick(now) })
	for _, l := range b.links {
		if l.window.overdue(now) {
			l.wake()
		}
	}
}

// shrink enforces nodeLimit at the expense of the largest rooms. Histories go first, because they are
// rarely needed.
func (b *Bus) shrink() {
	for b.bytes > nodeLimit {
		rooms := slices.Collect(maps.Values(b.rooms))
		if r := slices.MaxFunc(rooms, func(x, y *room) int { return x.history.bytes - y.history.bytes }); r.history.bytes > senderBacklog {
			r.trimHistory(r.history.bytes / 2)
			continue
		}
		r := slices.MaxFunc(rooms, func(x, y *room) int { return x.kept() - y.kept() })
		if r.kept() == 0 {
			return
		}
		r.trimHistory(r.history.bytes / 2)
		r.outbox.trim(r.outbox.bytes / 2)
	}
}
