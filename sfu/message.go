package sfu

import (
	"bytes"
	"encoding/json"
	"time"

	"github.com/fjord-media/fjord/sfu/internal/dialect"
	"github.com/fjord-media/fjord/sfu/internal/random"
)

// leastMessageCost is what a small message takes of its sender's allowance, in bytes: it is
// written to every socket of the room.
const leastMessageCost = 2 << 10

// Message is a message for one endpoint of a room, or for all but its sender.
type Message struct {
	From string // empty: the room's owner
	To   string // empty: all
	JSON json.RawMessage

	id uint64 // the same on all nodes
}

// Send delivers a message. It reports false when its one receiver is not in the room.
func (r *Room) Send(m Message) bool {
	m.JSON = bytes.ToValidUTF8(m.JSON, []byte("\uFFFD"))
	m.id = random.ID()
	r.relayMessage(m)
	return r.deliver(m)
}

// deliver is Send for the endpoints of this node.
func (r *Room) deliver(m Message) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.directory.introduce(m.From)
	for id, a := range r.arrivals {
		if m.To == id || m.To == "" && m.From != id {
			a.notify(m)
		}
	}
	if r.holdForConnect(m) && m.To != "" {
		return true
	}
	if m.To == "" {
		r.broadcast(r.member(m.From), m)
		return true
	}
	to := r.member(m.To)
	if to == nil || to.hidden() && m.From != "" { // peers must not learn who is watching
		return false
	}
	to.endpoint.Notify(m)
	return true
}

// sendMessage passes a message of the client on.
func (p *Peer) sendMessage(to string, message json.RawMessage) dialect.Refusal {
	if len(message) == 0 {
		message = json.RawMessage("null")
	}
	cost, now := max(len(message), leastMessageCost), time.Now()
	switch {
	case !p.rules.Permissions.SendMessages:
		return dialect.NotPermitted
	case len(message) > dialect.MaxMessage:
		return dialect.TooLarge
	case !p.room.engine.messages.take(sender{p.room.id, p.id}, cost, now) || !p.limiter.AllowN(now, cost):
		return dialect.TooFast
	case !p.room.Send(Message{From: p.id, To: to, JSON: message}):
		return dialect.NoReceiver
	}
	return ""
}

// deliver gives the client a message of the room.
func (s *session) deliver(m Message) {
	if m.To != "" && m.From != "" && s.peer.rules.Identity.Hidden { // Room.deliver does not know that of an arrival
		return
	}
	if s.moves.isNew(m.id) {
		s.client.Room(dialect.Message{From: m.From, Private: m.To != "", JSON: m.JSON})
	}
}
