package span

import (
	"bytes"
	"encoding/json"
	"sync"

	"github.com/fjord-media/fjord/cluster/internal/outbox"
	"github.com/fjord-media/fjord/cluster/internal/replica"
)

// envelope is a message between Services, as JSON. Fields may be added, but not renamed.
type envelope struct {
	// Hello comes first on a link, and again after messages were lost. Welcome answers it. Whoever
	// gets either sends all that it knows.
	Hello   bool `json:",omitzero"`
	Welcome bool `json:",omitzero"`
	Goodbye bool `json:",omitzero"`

	Beat    *beat            `json:",omitzero"`
	Replica *replica.Message `json:",omitzero"`
	Outbox  *outbox.Message  `json:",omitzero"`
	Notice  *notice          `json:",omitzero"`
	ToSeat  *toSeat          `json:",omitzero"`
	ToDoor  *toDoor          `json:",omitzero"`
	Relay   json.RawMessage  `json:",omitzero"`
}

func decode(text []byte) (e envelope, err error) {
	d := json.NewDecoder(bytes.NewReader(text))
	d.UseNumber() // options of components, as REST reads them
	err = d.Decode(&e)
	return e, err
}

// links send envelopes.
//
// Invariant: between two Hellos a node gets all that is sent to it, in order, or the beginning of it.
type links struct {
	post func(name string, message []byte) error

	mu     sync.Mutex
	broken map[string]bool // a message could not be queued
}

func newLinks(post func(string, []byte) error) *links {
	return &links{post: post, broken: map[string]bool{}}
}

func (l *links) send(e envelope, names ...string) {
	if len(names) == 0 {
		return
	}
	var text bytes.Buffer
	encoder := json.NewEncoder(&text)
	encoder.SetEscapeHTML(false) // metadata stay as they are
	if encoder.Encode(e) != nil {
		return // never: all of it came as JSON
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, name := range names {
		if e.Hello || !l.broken[name] {
			l.broken[name] = l.post(name, text.Bytes()) != nil
		}
	}
}

func (l *links) isBroken(name string) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.broken[name]
}

func (l *links) forget(name string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	delete(l.broken, name)
}

// LinkUp greets a node. One without a Service does not answer.
func (s *Service) LinkUp(n replica.Node) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if m := s.members.byName[n.Name()]; m != nil && m.node != n {
		m.gone, m.linked = true, false
	}
	s.links.send(envelope{Hello: true, Beat: s.ownBeat()}, n.Name())
}

// LinkDown says that a node is no longer linked.
func (s *Service) LinkDown(name string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if m := s.members.byName[name]; m != nil {
		m.linked = false
	}
	s.links.forget(name)
}

// Receive takes a message of another node. It does not block.
func (s *Service) Receive(from replica.Node, text []byte) {
	e, err := decode(text)
	if err != nil {
		s.opts.Logger.Debug("message of a spanning node not understood", "node", from.Name(), "error", err)
		return
	}
	if !s.receiveLocked(from, e) {
		return
	}
	switch {
	case e.Relay != nil:
		s.opts.Relay.Receive(from.Name(), e.Relay)
	case e.ToSeat != nil:
		s.doors.atSeat(from.Name(), *e.ToSeat)
	case e.ToDoor != nil:
		s.doors.atDoor(from.Name(), *e.ToDoor)
	}
}

// receiveLocked takes what concerns members and rooms. It reports false for a stranger.
func (s *Service) receiveLocked(from replica.Node, e envelope) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if (e.Hello || e.Welcome) && !s.leaving {
		s.greet(from, e.Hello)
	}
	if !s.members.hear(from, e) {
		return false
	}
	if e.Replica != nil {
		s.replica.Receive(from, *e.Replica)
	}
	if e.Outbox != nil {
		s.outbox.Receive(from, *e.Outbox)
	}
	if e.Notice != nil {
		if event := e.Notice.event(); event != nil {
			s.replica.Announce(event, false)
		}
	}
	return true
}

func (s *Service) greet(n replica.Node, hello bool) {
	name := n.Name()
	m := s.members.byName[name]
	if m == nil || m.node != n {
		m = &member{node: n}
		s.members.replace(m)
		s.opts.Relay.Disconnect(name) // from an earlier run
	}
	m.linked, m.gone, m.unsynced = true, false, s.replica.IDs()
	if hello {
		s.doors.lose(name)
		s.links.send(envelope{Welcome: true, Beat: s.ownBeat()}, name)
	}
	s.outbox.Sync(n)
	s.opts.Relay.Connect(name)
}

// syncBatch is how many rooms a node is sent per tick, so that its link's queue holds them.
const syncBatch = 500

// sync goes on sending all rooms to nodes that may have missed something.
func (s *Service) sync() {
	for name, m := range s.members.byName {
		if _, heard := s.members.heard[m.node]; !heard && !s.links.isBroken(name) || !m.linked {
			continue
		}
		if s.links.isBroken(name) {
			s.doors.lose(name)
			s.links.send(envelope{Hello: true, Beat: s.ownBeat()}, name)
			continue
		}
		n := min(len(m.unsynced), syncBatch)
		for _, id := range m.unsynced[:n] {
			s.replica.Sync(m.node, id)
		}
		m.unsynced = m.unsynced[n:]
	}
}
