package sfu

import (
	"bytes"
	"encoding/json"
	"time"

	"github.com/fjord-media/fjord/sfu/signal"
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
	m.id = randomID()
	r.relayMessage(m)
	return r.deliver(m)
}

// deliver is Send for the endpoints of this node.
func (r *Room) deliver(m Message) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.directory.introduce(m.From)
	for id, s := range r.arrivals {
		if m.To == id || m.To == "" && m.From != id {
			s.Notify(m)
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

// sendMessage passes a message of the client on. It returns why not, or "".
func (s *session) sendMessage(e signal.SendMessage) string {
	p := s.peer
	if len(e.Message) == 0 {
		e.Message = json.RawMessage("null")
	}
	cost, now := max(len(e.Message), leastMessageCost), time.Now()
	switch {
	case !p.rules.Permissions.SendMessages:
		return signal.MessageNotPermitted
	case len(e.Message) > signal.MaxMessage:
		return signal.MessageTooLarge
	case !p.room.engine.messages.take(sender{p.room.id, p.id}, cost, now) || !p.limiter.AllowN(now, cost):
		return signal.MessageTooFast
	case !p.room.Send(Message{From: p.id, To: e.To, JSON: e.Message}):
		return signal.MessageNoReceiver
	}
	return ""
}
