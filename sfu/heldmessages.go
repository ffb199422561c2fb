package sfu

import (
	"slices"
	"time"
)

// The backend learns of a peer when its websocket is authenticated. That precedes the client's
// connect event, and in a spanning room also the link to its node, so the backend's messages wait for both.
const (
	// maxHeldMessages bounds those for one peer or node to 1 MiB.
	maxHeldMessages = 64
	// linkWait keeps a link that returns after an outage from delivering outdated messages.
	linkWait = 10 * time.Second
)

// holdForConnect keeps a message of the backend for its receivers that have yet to join, and reports
// whether there was one. r.mu is held.
func (r *Room) holdForConnect(m Message) (held bool) {
	if m.From != "" {
		return false
	}
	for p, messages := range r.connecting {
		switch {
		case m.To != "" && m.To != p.id:
		case len(messages) < maxHeldMessages:
			r.connecting[p] = append(messages, m)
			held = true
		case !p.dropsMessages:
			p.dropsMessages = true
			p.log.Warn("dropping messages for a peer that has not sent connect", "waiting", len(messages))
		}
	}
	return held
}

// releaseMessages follows the Joined notice of an endpoint. r.mu is held.
func (r *Room) releaseMessages(e Endpoint) {
	s, ok := e.(*session)
	if !ok {
		return
	}
	for _, m := range r.connecting[s.peer] {
		s.Notify(m)
	}
	delete(r.connecting, s.peer)
}

// heldMessage waits for the link to a node.
type heldMessage struct {
	message Message
	expires time.Time
}

func (h heldMessage) expired() bool { return time.Now().After(h.expires) }

// sendMessage sends a message to a node, or holds it if it is the backend's and the link is not up.
func (s *sharedRoom) sendMessage(node string, m Message) {
	l := s.links[node]
	if l != nil {
		l.send(relayMessage{Message: &m, MessageID: m.id})
		return
	}
	if m.From != "" {
		return
	}
	held := slices.DeleteFunc(s.held[node], heldMessage.expired)
	if len(held) < maxHeldMessages {
		held = append(held, heldMessage{m, time.Now().Add(linkWait)})
		if len(held) == maxHeldMessages {
			s.room.log.Warn("dropping further messages for a node that has no media link", "node", node)
		}
	}
	s.held[node] = held
}

// releaseMessages is called when the link to a node is up.
func (s *sharedRoom) releaseMessages(node string) {
	for _, h := range slices.DeleteFunc(s.held[node], heldMessage.expired) {
		s.sendMessage(node, h.message)
	}
	delete(s.held, node)
}
