// Package outbox keeps the webhooks of spanning rooms until they are delivered, as a state machine
// without sockets, goroutines or a clock.
//
// A node sends its own webhooks. Two other nodes, its holders, have copies of them, and the rest have
// markers. When the node is lost, a holder adopts the copies. So a webhook is lost only with its node
// and both holders, and repeated only when its node was lost before it could report the delivery.
//
// Invariant: a webhook waits while another node is known to have an older one of the same room,
// unless both go through the same sender (see relay.go).
package outbox

import (
	"maps"
	"slices"
	"time"

	"github.com/fjord-media/fjord/cluster/internal/replica"
	"github.com/fjord-media/fjord/internal/room"
)

const (
	// adoptDelay staggers adoption by adoptionRank: the next node steps in if the first lacks the copies.
	adoptDelay = 500 * time.Millisecond
	// markerWait is how long the markers of a lost node delay newer webhooks while no node adopts any.
	markerWait = 4 * adoptDelay
	// In bytes:
	maxWaiting = 32 << 20  // beyond it, webhooks go out ahead of their turn
	maxCopies  = 128 << 20 // beyond it, no more are kept
	batchSize  = 256 << 10 // of a sync or an adoption, per node and Tick, so that a link's queue holds them
)

// Health is what is known of a node.
type Health int

const (
	Up        Health = iota // this node hears it, or is it
	Indirect                // only other nodes hear it, so our copies may be out of date
	Suspected               // it has just gone silent, and other nodes may not have noticed
	Lost                    // no node receives its heartbeats
)

// World is all that is outside of an Outbox. No method may call the Outbox.
type World interface {
	Now() time.Time
	Health(replica.Node) Health
	// Members are in any order. Sync has to follow when one is added.
	Members() []Member
	// Send keeps the order, but may lose messages. Then Sync has to follow. A message that is not
	// urgent may wait a few milliseconds for the next message of any kind.
	Send(m Message, urgent bool, to ...replica.Node)
	// Deliver queues a webhook behind those of its room. Progress follows, unless it reports false.
	Deliver(Entry) bool
	// Note takes the state of a webhook that another node sends for this one.
	Note(room.Webhook, room.WebhookState)
}

// Message tells of its sender's own webhooks. It goes between nodes as JSON: fields may be added, but
// not renamed.
type Message struct {
	Reset bool         `json:",omitzero"` // forget all earlier messages
	Added []Entry      `json:",omitzero"`
	From  replica.Node `json:",omitzero"` // the dead node whose webhooks those were
	Done  *Entry       `json:",omitzero"` // without URL and body

	Held    []Entry `json:",omitzero"` // markers of what the sender holds, whichever node's they are
	Relayed *Entry  `json:",omitzero"` // for the recipient to send
	Result  *Result `json:",omitzero"` // of a Relayed of the recipient
}

// Outbox holds a node's pending webhooks and its copies of the others'. Its methods are called one at a time.
type Outbox struct {
	self  replica.Node
	world World
	clock int64

	holders, others []replica.Node // as of the last chooseHolders

	waiting, sending *queues // our own, before and after World.Deliver
	copies           map[replica.Node]*queues
	deadSince        map[replica.Node]time.Time
	unsynced         map[replica.Node][]Entry
	detached         bool

	holds   map[room.ID]hold
	relayed map[entryKey]relay        // those of sending that other nodes send
	guests  map[entryKey]replica.Node // those that we send for other nodes
}

// New makes an empty one.
func New(self replica.Node, world World) *Outbox {
	return &Outbox{
		self: self, world: world, waiting: newQueues(), sending: newQueues(), copies: map[replica.Node]*queues{},
		deadSince: map[replica.Node]time.Time{}, unsynced: map[replica.Node][]Entry{},
		holds: map[room.ID]hold{}, relayed: map[entryKey]relay{}, guests: map[entryKey]replica.Node{},
	}
}

// Add queues a webhook of this node.
func (o *Outbox) Add(w room.Webhook) {
	o.clock = max(o.clock+1, o.world.Now().UnixMicro())
	e := Entry{Webhook: w, Time: o.clock}
	o.waiting.add(e)
	o.broadcast(Message{Added: []Entry{e}})
	o.deliverDue(w.Room)
}

// Done says that a webhook was delivered or given up.
func (o *Outbox) Done(e Entry) {
	o.sending.remove(e)
	e.Webhook = room.Webhook{ID: e.ID, Room: e.Room}
	o.broadcast(Message{Done: &e})
}

// Empty reports whether this node has nothing to deliver.
func (o *Outbox) Empty() bool { return o.waiting.bytes+o.sending.bytes == 0 }

// Held counts this node's webhooks that wait for older ones of another node.
func (o *Outbox) Held() (n int) {
	for _, list := range o.waiting.byRoom {
		n += len(list)
	}
	return n
}

// IDs returns the ids of this node's webhooks and of those that other nodes will deliver. A marker of a
// lost node does not count, because the copies may be lost too.
func (o *Outbox) IDs() map[string]bool {
	ids := map[string]bool{}
	for _, e := range o.own() {
		ids[e.ID] = true
	}
	for n, q := range o.copies {
		lost := o.world.Health(n) == Lost
		for e := range q.all() {
			if !lost || !e.Marker {
				ids[e.ID] = true
			}
		}
	}
	return ids
}

// Detach is for a node that stops without an heir. It delivers at once what it has and what lost nodes
// have left, and others forget their copies of its own.
func (o *Outbox) Detach() {
	for n := range o.copies {
		if o.world.Health(n) >= Suspected {
			o.adopt(n, maxCopies)
		}
	}
	o.broadcast(Message{Reset: true})
	o.detached = true
	o.deliverAllDue()
}

// broadcast lets a new webhook wait for the update of the room that has caused it. Holders get
// everything else at once, because they would repeat a webhook whose delivery they have missed.
func (o *Outbox) broadcast(m Message) {
	if o.detached {
		return
	}
	isNew := len(m.Added) > 0 && m.From == ""
	o.world.Send(m, !isNew, o.holders...)
	m.Added = markers(m.Added)
	o.world.Send(m, !isNew && m.Done == nil, o.others...)
}

// chooseHolders also plans to replace the markers of each new holder by copies.
func (o *Outbox) chooseHolders() {
	members, before := o.world.Members(), o.holders
	o.holders, o.others = holdersOf(o.self, members), o.others[:0]
	for _, m := range members {
		if !slices.Contains(o.holders, m.Node) {
			o.others = append(o.others, m.Node)
		} else if !slices.Contains(before, m.Node) && !o.Empty() {
			o.unsynced[m.Node] = o.own()
		}
	}
}

func (o *Outbox) own() []Entry {
	return slices.AppendSeq(slices.Collect(o.sending.all()), o.waiting.all())
}

// Receive takes a message of another Outbox.
func (o *Outbox) Receive(from replica.Node, m Message) {
	if m.Reset || o.copies[from] == nil {
		o.copies[from] = newQueues()
	}
	for _, e := range m.Added {
		o.clock = max(o.clock, e.Time)
		if former := o.copies[m.From]; former != nil {
			former.remove(e)
			delete(o.deadSince, m.From) // the sender is adopting them, so restart our delay
		}
		if o.copiedBytes()+e.size() <= maxCopies {
			o.copies[from].add(e)
		}
	}
	if m.Done != nil {
		o.copies[from].remove(*m.Done)
		o.deliverDue(m.Done.Room)
	}
	o.receiveRelay(from, m)
}

func (o *Outbox) copiedBytes() (n int) {
	for _, q := range o.copies {
		n += q.bytes
	}
	return n
}

// Sync begins to renew the copies of a node that may have missed messages.
func (o *Outbox) Sync(to replica.Node) {
	o.chooseHolders()
	o.unsynced[to] = o.own()
	o.syncBatch(to, true)
	o.syncRelay(to)
}

func (o *Outbox) syncBatch(to replica.Node, first bool) {
	batch := take(slices.Values(o.unsynced[to]), batchSize)
	if o.unsynced[to] = o.unsynced[to][len(batch):]; len(o.unsynced[to]) == 0 {
		delete(o.unsynced, to)
	}
	batch = slices.DeleteFunc(batch, func(e Entry) bool { return o.detached || !o.sending.has(e) && !o.waiting.has(e) })
	if slices.Contains(o.others, to) {
		batch = markers(batch)
	}
	o.world.Send(Message{Reset: first, Added: batch}, true, to)
}

// Tick does what is due. It is called several times a second.
func (o *Outbox) Tick() {
	o.chooseHolders()
	for n := range o.unsynced {
		o.syncBatch(n, false)
	}
	for _, n := range slices.Sorted(maps.Keys(o.copies)) {
		o.considerAdoption(n)
	}
	o.tickRelay()
	o.deliverAllDue()
}

func (o *Outbox) considerAdoption(n replica.Node) {
	if o.copies[n].bytes == 0 {
		delete(o.copies, n)
	}
	if o.copies[n] == nil || o.world.Health(n) != Lost {
		delete(o.deadSince, n)
		return
	}
	now := o.world.Now()
	if o.deadSince[n].IsZero() {
		o.deadSince[n] = now
	}
	switch waited := now.Sub(o.deadSince[n]); {
	case len(take(o.copies[n].all(), 1)) == 0: // only markers are left
		if waited >= markerWait {
			o.copies[n] = newQueues()
		}
	case waited >= time.Duration(adoptionRank(o.self, n, o.world.Members()))*adoptDelay:
		o.adopt(n, batchSize)
	}
}

func (o *Outbox) adopt(from replica.Node, bytes int) {
	batch := take(o.copies[from].all(), bytes)
	for _, e := range batch {
		o.copies[from].remove(e)
		if !o.sending.has(e) {
			o.waiting.add(e)
		}
	}
	o.broadcast(Message{Added: batch, From: from})
}

func (o *Outbox) deliverAllDue() {
	for _, id := range o.waiting.rooms() {
		o.deliverDue(id)
	}
}

func (o *Outbox) deliverDue(id room.ID) {
	for e, ok := o.waiting.first(id); ok && o.due(e); e, ok = o.waiting.first(id) {
		o.waiting.remove(e)
		o.send(e)
	}
}

func (o *Outbox) due(e Entry) bool {
	if o.detached || o.waiting.bytes > maxWaiting {
		return true
	}
	h, held := o.activeHold(e.Room)
	for n, q := range o.copies {
		other, ok := q.first(e.Room)
		if held {
			other, ok = q.firstAfter(h.upTo)
		}
		if ok && compare(other, e) < 0 && o.world.Health(n) != Indirect {
			return false
		}
	}
	return true
}
