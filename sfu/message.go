package sfu

import (
	"bytes"
	"encoding/json"
	"time"

	"github.com/fjord-media/fjord/sfu/internal/dialect"
	"github.com/fjord-media/fjord/sfu/internal/messagelog"
)

// leastMessageCost is what a small message takes of its sender's allowance, in bytes: it is
// written to every socket of the room.
const leastMessageCost = 2 << 10

// Message is a message for one endpoint of a room, or for all but its sender.
type Message struct {
	From string // empty: the room's owner
	To   string // empty: all
	JSON json.RawMessage

	id       uint64 // the same on all nodes
	position messagelog.Position
	order    int64
	at       time.Time
	cache    *dialect.Cache // set for one session
}

func messageOf(e messagelog.Entry) Message {
	return Message{From: e.From, To: e.To, JSON: e.JSON, id: e.ID, position: e.Position, order: e.Order, at: e.At}
}

func (m Message) entry() messagelog.Entry {
	return messagelog.Entry{From: m.From, To: m.To, JSON: bytes.ToValidUTF8(m.JSON, []byte("\uFFFD")), ID: m.id, At: m.at}
}

func (m Message) isFor(id string) bool { return m.To == id || m.To == "" && m.From != id }

// Send delivers a message. It reports false when its one receiver is not in the room, or when too many
// messages wait for a receiver.
func (r *Room) Send(m Message) (accepted bool) {
	if r.hasReceiver(m) {
		_, accepted = r.accept(m, func(bool) {})
	}
	return accepted
}

func (r *Room) hasReceiver(m Message) bool {
	if m.To == "" {
		return true
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if to := r.member(m.To); to != nil {
		return !to.hidden() || m.From == "" // peers must not learn who is watching
	}
	a := r.absent[m.To]
	return a != nil && !a.returned || m.From == "" && r.peers[m.To] != nil
}

// accept stores and delivers a message. done is that of messagelog.Log.Append, and must not block.
func (r *Room) accept(m Message, done func(confirmed bool)) (order int64, ok bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if from := r.member(m.From); from != nil {
		from.flushUpdates()
	}
	e, ok := r.engine.messageStore.Accept(r.id, m.entry(), r.awaits, done)
	if ok {
		r.deliver(messageOf(e))
	}
	return e.Order, ok
}

// awaits reports whether a stored message is for a peer that is about to join. r.mu is held.
func (r *Room) awaits(e messagelog.Entry) bool {
	for id, a := range r.absent {
		if !a.returned && messageOf(e).isFor(id) && !e.At.Before(a.since) {
			return true
		}
	}
	return r.peers[e.To] != nil && r.member(e.To) == nil
}

// receive takes a message of another node.
func (r *Room) receive(m Message) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.deliver(m)
}

// deliver notifies the endpoints of this node. r.mu is held.
func (r *Room) deliver(m Message) {
	r.directory.Introduce(m.From)
	for id, a := range r.arrivals {
		if m.isFor(id) {
			a.notify(m)
		}
	}
	if m.To == "" {
		r.broadcast(r.member(m.From), m)
	} else if to := r.member(m.To); to != nil && (!to.hidden() || m.From == "") {
		to.endpoint.Notify(m)
	}
}

// sendMessage passes a message of the client on.
func (s *session) sendMessage(to string, message json.RawMessage, result func(dialect.Sent)) {
	if len(message) == 0 {
		message = json.RawMessage("null")
	}
	p, cost, now := s.peer, max(len(message), leastMessageCost), time.Now()
	if s.member != nil {
		cost += s.member.waitingSize()
	}
	switch m := (Message{From: p.id, To: to, JSON: message}); {
	case !p.rules.Permissions.SendMessages:
		result(dialect.Sent{Refusal: dialect.NotPermitted})
	case len(message) > dialect.MaxMessage:
		result(dialect.Sent{Refusal: dialect.TooLarge})
	case !p.room.engine.messages.take(sender{p.room.id, p.id}, cost, now) || !p.limiter.AllowN(now, cost):
		result(dialect.Sent{Refusal: dialect.TooFast})
	case !p.room.hasReceiver(m):
		result(dialect.Sent{Refusal: dialect.NoReceiver})
	default:
		confirmed := make(chan bool, 1)
		order, accepted := p.room.accept(m, func(ok bool) { confirmed <- ok; s.post(s.results.flush) })
		if !accepted {
			result(dialect.Sent{Refusal: dialect.TooFast})
			return
		}
		s.results = append(s.results, messageResult{confirmed: confirmed, order: order, send: result})
		s.results.flush() // without another node, the result precedes that of the client's next event
	}
}

// messageResults are due for a client's accepted messages, which are confirmed in order.
type messageResults []messageResult

type messageResult struct {
	confirmed chan bool
	order     int64
	send      func(dialect.Sent)
}

func (r *messageResults) flush() {
	for ; len(*r) > 0 && len((*r)[0].confirmed) > 0; *r = (*r)[1:] {
		if first := (*r)[0]; <-first.confirmed {
			first.send(dialect.Sent{Order: first.order})
		} else {
			first.send(dialect.Sent{Refusal: dialect.Unconfirmed})
		}
	}
}
