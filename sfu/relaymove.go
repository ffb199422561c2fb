package sfu

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/fjord-media/fjord/sfu/internal/connection"
	"github.com/fjord-media/fjord/sfu/internal/forward"
	"github.com/fjord-media/fjord/sfu/internal/handover"
	"github.com/fjord-media/fjord/sfu/transport"
)

// A peer's connection moves to another node by an ICE restart, with its keys and its m-lines.
// Package handover has the protocol; departure.go and arrival.go are its two ends.
const (
	// moveLimit is how long the source waits for each step of the target.
	moveLimit = 3 * time.Second
	// offerLimit is how long it waits for the client's offer. The call continues meanwhile, and a
	// client that is gone ends the move with its session.
	offerLimit = 30 * time.Second
	// switchLimit is how long the client has to apply the answer and reach the target. It is shorter,
	// because a client that a firewall keeps from the target gets no new tracks meanwhile. It also stays
	// below the 15 s after which LiveKit's SDKs miss a pong, and released signaling nodes end a pause.
	switchLimit = 10 * time.Second
	// arrivalLimit is above the sum of the source's steps, so that the source gives up first.
	arrivalLimit = offerLimit + switchLimit + 4*moveLimit
	// keyRetry is the time between two transmissions of the keys.
	keyRetry = 50 * time.Millisecond
)

var (
	errNoRelayLink = errors.New("the other node has stopped, or the relay link to it is down")
	errNotMovable  = errors.New("the peer has no session")
)

// moveMessage is a handover.Event between relays. Fields may be added, but not renamed.
type moveMessage struct {
	ID       string
	Event    handover.Event
	Reason   string              `json:",omitzero"` // of Abort
	Turns    []connection.Server `json:",omitzero"`
	Snapshot *snapshot           `json:",omitzero"`
	Local    *transport.Local    `json:",omitzero"`
	Report   *report             `json:",omitzero"`
	keys     []byte              // only from the relay link
}

// moveLink is the exchange with the other node of one move.
type moveLink struct {
	relay *Relay
	node  string
	id    string
	// inbox has room for each message of the protocol, and for the local events.
	inbox chan moveMessage
	keys  chan moveMessage
}

// Speakers names the endpoints of a room that share a screen, or have spoken in the last 30 s.
// The most recent speaker is first.
func (r *Relay) Speakers(roomID string) (ids []string) {
	room := r.localRoom(roomID)
	if room == nil {
		return nil
	}
	tracks, speech := room.tracksExcept(""), forward.Recency{}
	for _, t := range tracks {
		speech.Add(t)
	}
	slices.SortStableFunc(tracks, func(a, b *Track) int { return cmp.Compare(speech.Rank(b), speech.Rank(a)) })
	for _, t := range tracks {
		if speech.SpokeWithin(t, 30*time.Second) {
			ids = append(ids, t.Owner())
		}
	}
	return slices.Compact(ids)
}

// openMove finds the room too. The caller closes the link.
func (r *Relay) openMove(roomID, node, id string) (*moveLink, *Room, error) {
	room := r.localRoom(roomID)
	r.mu.Lock()
	defer r.mu.Unlock()
	if n := r.nodes[node]; n == nil || !n.works() {
		return nil, nil, errNoRelayLink
	}
	if room == nil {
		return nil, nil, fmt.Errorf("room %s: %w", roomID, ErrClosed)
	}
	l := &moveLink{relay: r, node: node, id: id, inbox: make(chan moveMessage, 16), keys: make(chan moveMessage, 1)}
	r.moves[id] = l
	return l, room, nil
}

func (l *moveLink) close() {
	l.relay.mu.Lock()
	defer l.relay.mu.Unlock()
	delete(l.relay.moves, l.id)
}

// post adds an event to the inbox. One that does not fit ends in a timeout.
func (l *moveLink) post(m moveMessage) {
	to := l.inbox
	if m.Event == handover.Keys {
		to = l.keys
	}
	select {
	case to <- m:
	default:
	}
}

func (l *moveLink) fail(err error) { l.post(moveMessage{Event: handover.Timeout, Reason: err.Error()}) }

func (l *moveLink) send(m moveMessage) {
	l.relay.mu.Lock()
	defer l.relay.mu.Unlock()
	switch n := l.relay.nodes[l.node]; {
	case n == nil || !n.works():
		l.fail(errNoRelayLink)
	case m.Event == handover.Keys:
		n.trunk.SendSecret(append([]byte(l.id+"\x00"), m.keys...))
	default:
		m.ID = l.id
		n.send(relayMessage{Move: &m})
	}
}

// takeMove is called with Relay.mu held.
func (n *relayNode) takeMove(m moveMessage) {
	if l := n.relay.moves[m.ID]; l != nil && l.node == n.name && m.Event <= handover.Abort {
		l.post(m)
	}
}

func (n *relayNode) takeSecret(secret []byte) {
	id, keys, _ := bytes.Cut(bytes.Clone(secret), []byte{0})
	n.relay.later(func() { n.takeMove(moveMessage{ID: string(id), Event: handover.Keys, keys: keys}) })
}

// failMoves is called with Relay.mu held, when the relay link ends.
func (n *relayNode) failMoves() {
	for _, l := range n.relay.moves {
		if l.node == n.name {
			l.fail(errNoRelayLink)
		}
	}
}
