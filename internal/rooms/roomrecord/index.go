package roomrecord

import (
	"cmp"
	"slices"

	"github.com/fjord-media/fjord/internal/wire/livekit"
)

// index keeps the peers in order and counts them, so that the cost of a request does not depend on the
// size of its room. Its lists begin with the oldest peer.
type index struct {
	present   peerList
	away      peerList // present, and not connected
	yielding  peerList // away, and added by an invitation or a join token
	invited   peerList // away, and added by an invitation
	waiting   peerList // away, and in the waiting room
	connected peerList
	aliased   peerList // present, and another peer has merged into it
	cut       peerList // away since a stop has closed its connection
	movedOut  peerList // away or gone, in another room
	gone      map[*PeerState]struct{}
	// unchecked are the tombstones that Forget has to look at. The others wait in kept, or are stripped
	// revocations, which stay until a peer of their identity changes.
	unchecked map[*PeerState]struct{}
	subjects  map[string][]*PeerState // with the tombstones

	timeouts deadlines // of peers that are away
	kept     deadlines // of tombstones

	placed       int // present, and not auxiliary
	occupants    int // placed, and connected
	participants int // present, and not hidden
	keyed        int // present, with a stream key
	hosts        int // connected
	persons      int // connected
}

// class is what the index has of a peer. The zero value is a peer that it lacks.
type class struct {
	present, away, yielding, gone        bool
	placed, occupant, participant, keyed bool
	invited, waiting, connected, aliased bool
	host, person, cut, movedOut          bool
	subject                              string
}

func (s *Record) classify(p *PeerState) class {
	c := class{present: p.Visible(), gone: !p.Visible(), subject: p.Identity.Value.Subject}
	if c.present {
		c.away, c.placed, c.participant, c.keyed = !p.Connected(), !s.Auxiliary(&p.Peer), !p.identity().Hidden, p.Keyed
		c.yielding, c.occupant = c.away && (p.Invited || p.Signed), c.placed && !c.away
		c.invited, c.waiting = c.away && p.Invited, c.away && p.is(roleWaiting)
		c.connected, c.aliased, c.host = !c.away, p.Aliases.anyOn(), !c.away && p.isHost()
		c.person, c.cut = !c.away && p.isPerson(), p.awaitsReconnect()
	}
	c.movedOut = p.Pass.Value.Moved && !c.connected && p.canReturn()
	return c
}

// reindex follows every change of a peer.
func (s *Record) reindex(p *PeerState) {
	s.index.move(p, s.classify(p))

	p.decoded = nil
	if p.Connected() {
		p.decoded = new(livekit.Decoded)
	}
}

func (s *Record) put(p *PeerState) {
	if s.peers == nil {
		s.peers = map[string]*PeerState{}
		s.index.gone, s.index.subjects = map[*PeerState]struct{}{}, map[string][]*PeerState{}
	}
	s.peers[p.ID] = p
}

// Drop forgets a peer or its tombstone.
func (s *Record) Drop(p *PeerState) {
	s.index.move(p, class{})
	delete(s.peers, p.ID)
}

func (x *index) move(p *PeerState, to class) {
	from := p.class
	p.class = to
	x.present.update(p, from.present, to.present)
	x.away.update(p, from.away, to.away)
	x.yielding.update(p, from.yielding, to.yielding)
	x.invited.update(p, from.invited, to.invited)
	x.waiting.update(p, from.waiting, to.waiting)
	x.connected.update(p, from.connected, to.connected)
	x.aliased.update(p, from.aliased, to.aliased)
	x.cut.update(p, from.cut, to.cut)
	x.movedOut.update(p, from.movedOut, to.movedOut)
	x.placed += change(from.placed, to.placed)
	x.occupants += change(from.occupant, to.occupant)
	x.participants += change(from.participant, to.participant)
	x.keyed += change(from.keyed, to.keyed)
	x.hosts += change(from.host, to.host)
	x.persons += change(from.person, to.person)
	if from.away && !to.away {
		x.timeouts.remove(p)
	} else if from.gone && !to.gone {
		x.kept.remove(p)
	}
	if delete(x.gone, p); to.gone {
		x.gone[p] = struct{}{}
	}
	x.check(p)
	for _, subject := range [...]string{from.subject, to.subject} {
		for _, other := range x.subjects[subject] {
			x.check(other)
		}
	}
	if from.subject == to.subject {
		return
	}
	if x.subjects[from.subject] = slices.DeleteFunc(x.subjects[from.subject], func(o *PeerState) bool { return o == p }); len(x.subjects[from.subject]) == 0 {
		delete(x.subjects, from.subject)
	}
	if to.subject != "" {
		x.subjects[to.subject] = append(x.subjects[to.subject], p)
	}
}

// check has Forget look at a peer if it is a tombstone.
func (x *index) check(p *PeerState) {
	if !p.class.gone {
		delete(x.unchecked, p)
		return
	}
	if x.unchecked == nil {
		x.unchecked = map[*PeerState]struct{}{}
	}
	x.unchecked[p] = struct{}{}
}

func change(was, is bool) int {
	switch {
	case is && !was:
		return 1
	case was && !is:
		return -1
	}
	return 0
}

type peerList []*PeerState

func byAge(a, b *PeerState) int { return cmp.Or(a.Added.Compare(b.Added), cmp.Compare(a.ID, b.ID)) }

func (l *peerList) update(p *PeerState, was, is bool) {
	if was == is {
		return
	}
	if i, _ := slices.BinarySearchFunc(*l, p, byAge); is {
		*l = slices.Insert(*l, i, p)
	} else {
		*l = slices.Delete(*l, i, i+1)
	}
}
