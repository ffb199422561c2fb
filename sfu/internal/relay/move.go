package relay

import (
	"bytes"
	"errors"

	"github.com/fjord-media/fjord/sfu/internal/connection"
	"github.com/fjord-media/fjord/sfu/internal/handover"
	"github.com/fjord-media/fjord/sfu/transport"
)

var errNoRelayLink = errors.New("the other node has stopped, or the relay link to it is down")

// MoveMessage is a handover.Event between relays. Fields may be added, but not renamed.
type MoveMessage struct {
	ID       string
	Event    handover.Event
	Reason   string              `json:",omitzero"` // of Abort
	Turns    []connection.Server `json:",omitzero"`
	Snapshot *Snapshot           `json:",omitzero"`
	Local    *transport.Local    `json:",omitzero"`
	Report   *Report             `json:",omitzero"`
	Keys     []byte              `json:"-"` // only from the relay link
}

// MoveLink is the exchange with the other node of one move.
type MoveLink struct {
	relay *Relay
	node  string
	id    string
	// released is guarded by Relay.mu. The source may have stopped for good, and only its report can continue the session.
	released bool
	// Inbox has room for each message of the protocol, and for the local events.
	Inbox chan MoveMessage
	Keys  chan MoveMessage
}

// OpenMove begins the exchange. The caller closes the link.
func (r *Relay) OpenMove(node, id string) (*MoveLink, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if n := r.nodes[node]; n == nil || !n.works() {
		return nil, errNoRelayLink
	}
	l := &MoveLink{relay: r, node: node, id: id, Inbox: make(chan MoveMessage, 16), Keys: make(chan MoveMessage, 1)}
	r.moves[id] = l
	return l, nil
}

// Close ends the exchange.
func (l *MoveLink) Close() {
	l.relay.mu.Lock()
	defer l.relay.mu.Unlock()
	delete(l.relay.moves, l.id)
}

// Post adds an event to the inbox. One that does not fit ends in a timeout.
func (l *MoveLink) Post(m MoveMessage) {
	to := l.Inbox
	if m.Event == handover.Keys {
		to = l.Keys
	}
	select {
	case to <- m:
	default:
	}
}

// Fail has the move fall back.
func (l *MoveLink) Fail(err error) { l.Post(MoveMessage{Event: handover.Timeout, Reason: err.Error()}) }

// Send passes a message to the other node, or fails the move. A suspended trunk does not keep it from
// sending the outcome, because only the keys use the trunk.
func (l *MoveLink) Send(m MoveMessage) {
	l.relay.mu.Lock()
	defer l.relay.mu.Unlock()
	switch n := l.relay.nodes[l.node]; {
	case n == nil || !n.up:
		l.Fail(errNoRelayLink)
	case m.Event == handover.Keys:
		n.trunk.SendSecret(append([]byte(l.id+"\x00"), m.Keys...))
	default:
		m.ID, l.released = l.id, l.released || m.Event == handover.Release
		n.send(relayMessage{Move: &m})
	}
}

// takeMove is called with Relay.mu held.
func (n *relayNode) takeMove(m MoveMessage) {
	switch l := n.relay.moves[m.ID]; {
	case l != nil && l.node == n.name && m.Event <= handover.Abort:
		l.Post(m)
	case l == nil && m.Event == handover.Prepared: // our Abort has arrived before the target had opened its link
		n.send(relayMessage{Move: &MoveMessage{ID: m.ID, Event: handover.Abort, Reason: "the other node has given up the move"}})
	}
}

func (n *relayNode) takeSecret(secret []byte) {
	id, keys, _ := bytes.Cut(bytes.Clone(secret), []byte{0})
	n.relay.Later(func() { n.takeMove(MoveMessage{ID: string(id), Event: handover.Keys, Keys: keys}) })
}

// failMoves is called with Relay.mu held, when the relay link ends or is suspended.
func (n *relayNode) failMoves(mayResume bool) {
	for _, l := range n.relay.moves {
		if l.node == n.name && (!mayResume || !l.released) {
			l.Fail(errNoRelayLink)
		}
	}
}
