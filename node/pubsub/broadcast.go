package pubsub

import (
	"errors"
	"fmt"
	"time"

	"github.com/fjord-media/fjord/node"
	"github.com/fjord-media/fjord/node/etf"
	"github.com/fjord-media/fjord/node/internal/feed"
)

// Broadcast sends a message to all subscribers of a topic on all nodes. It does
// not wait for anybody; see "Limits". msg must not be changed afterwards.
//
// msg is a term, or any Go value that etf.FromGo converts, such as a struct.
// Subscribers on this node receive the converted term, too.
//
// Errors: ErrBadMessage, ErrStopped; no subscriber got the message then. With Options.Reliable, ErrBusy
// names each node whose queue is full; all other nodes and the local subscribers got the message.
func (p *PubSub) Broadcast(topic string, msg etf.Term, opts ...BroadcastOption) error {
	s := sendingOf(opts)
	term, size, err := p.forward(topic, msg, s.dispatcher)
	if err != nil {
		return fmt.Errorf("broadcast to %q: %w", topic, err)
	}
	p.peersMu.Lock()
	defer p.peersMu.Unlock()
	if p.ended() { // checked under peersMu, so that Drain waits for every broadcast that succeeds
		return fmt.Errorf("broadcast to %q: %w", topic, ErrStopped)
	}
	p.dispatch(Message{Topic: topic, Term: localTerm(msg, term), Dispatcher: s.dispatcher, Node: p.self}, s.except)
	var errs []error
	for _, to := range p.receivers() {
		// A full queue is also counted and logged. The other nodes get the message.
		err := p.queue(to.node, parcel{to: to.worker, msg: term}, size)
		if err != nil && p.opts.Reliable {
			errs = append(errs, fmt.Errorf("broadcast to %q on %s: %w", topic, to.node, err))
		}
	}
	return errors.Join(errs...)
}

// announceTime is how long a node may take to announce its workers after it has connected.
const announceTime = 5 * time.Second

// receiver is a worker of another node: its pid, or {Group, Node}.
type receiver struct {
	node   string
	worker etf.Term
}

// receivers lists the workers that get a broadcast. Call with peersMu held.
func (p *PubSub) receivers() []receiver {
	var all []receiver
	seen := map[etf.Pid]bool{}
	announced := map[string]bool{}
	for _, pid := range p.scope.Members(p.groups[0]) {
		if string(pid.Node) != p.self && !seen[pid] {
			seen[pid], announced[string(pid.Node)] = true, true
			all = append(all, receiver{string(pid.Node), pid})
		}
	}
	if !p.opts.Reliable {
		return all
	}
	for _, name := range p.node.Nodes() {
		since, known := p.connected[name] // onNode may not have run yet
		if !announced[name] && (!known || time.Since(since) < announceTime) {
			all = append(all, receiver{name, etf.Tuple{p.groups[0], etf.Atom(name)}})
		}
	}
	return all
}

// LocalBroadcast sends a message to the subscribers on this node only. They
// receive msg unconverted. Errors: ErrStopped.
func (p *PubSub) LocalBroadcast(topic string, msg etf.Term, opts ...BroadcastOption) error {
	if p.ended() {
		return fmt.Errorf("local broadcast to %q: %w", topic, ErrStopped)
	}
	s := sendingOf(opts)
	p.dispatch(Message{Topic: topic, Term: msg, Dispatcher: s.dispatcher, Node: p.self}, s.except)
	return nil
}

// DirectBroadcast sends a message to the subscribers on one node. It makes no
// link. msg is converted as in Broadcast.
//
// Errors: node.ErrNoConnection, ErrBusy, ErrBadMessage, ErrStopped. That the node
// has no such PubSub is none.
func (p *PubSub) DirectBroadcast(peer, topic string, msg etf.Term, opts ...BroadcastOption) error {
	s := sendingOf(opts)
	term, size, err := p.forward(topic, msg, s.dispatcher)
	if err == nil && peer == p.self {
		return p.LocalBroadcast(topic, localTerm(msg, term), opts...)
	}
	if err == nil {
		err = p.direct(peer, parcel{to: etf.Tuple{p.groups[0], etf.Atom(peer)}, msg: term}, size)
	}
	if err != nil {
		return fmt.Errorf("broadcast to %q on %s: %w", topic, peer, err)
	}
	return nil
}

// direct queues a message for a node that is connected.
func (p *PubSub) direct(name string, x parcel, size int) error {
	p.peersMu.Lock()
	defer p.peersMu.Unlock()
	if p.ended() {
		return ErrStopped
	}
	// Under the lock: should the link go now, onNode comes after us.
	if _, up := p.node.LinkStats(name); !up {
		return node.ErrNoConnection
	}
	return p.queue(name, x, size)
}

// forwardedMessage is the index of the broadcast message in the tuple that forward returns.
const forwardedMessage = 2

// forward makes the message to a worker, and its size in bytes.
func (p *PubSub) forward(topic string, msg etf.Term, dispatcher etf.Atom) (etf.Tuple, int, error) {
	if p.ended() {
		return nil, 0, ErrStopped
	}

	raw, err := etf.Marshal(msg) // once, for all links
	if err != nil {
		return nil, 0, fmt.Errorf("%w: %w", ErrBadMessage, err)
	}
	if !dispatcher.Valid() {
		return nil, 0, fmt.Errorf("%w: the dispatcher is %w", ErrBadMessage, etf.ErrAtom)
	}

	size := len(atomForward) + len(topic) + etf.Size(raw) + len(dispatcher)
	return etf.Tuple{atomForward, []byte(topic), raw, dispatcher}, size, nil
}

// localTerm is what subscribers on this node get: a term as it is, and any other value converted.
func localTerm(msg etf.Term, forwarded etf.Tuple) etf.Term {
	if _, err := etf.EncodedSize(msg); err == nil {
		return msg
	}
	return forwarded[forwardedMessage]
}

func (p *PubSub) ended() bool {
	p.mu.RLock()
	defer p.mu.RUnlock()
	return p.draining
}

// queue gives a message to the goroutine of a peer. Call with peersMu held.
func (p *PubSub) queue(name string, x parcel, size int) error {
	q := p.peers[name]
	if q == nil {
		q = p.newPeer(name)
		p.peers[name] = q
	}
	if p.opts.Reliable {
		size += messageOverhead
	}
	err := q.feed.Push(x, size)
	switch {
	case err == nil:
		q.pushed++
		return nil
	case errors.Is(err, feed.ErrFull):
		q.full()
		return ErrBusy
	}
	return ErrStopped
}
