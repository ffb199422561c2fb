package admit

import (
	"slices"
)

// Places describes a room to which a peer is to be added. P refers to a peer.
type Places[P any] struct {
	Full bool // the room has maxPeers
	// Guests are the disconnected peers of invitations, and Yielding also has those of join tokens.
	// Both begin with the oldest, and omit peers within their Hold.
	Guests, Yielding []P

	keyed int // how many at the end of Yielding have a stream key
}

// Yield lists a peer that may lose its place. Callers begin with the oldest. Peers with a stream key
// yield last, because the key ends with them.
func (p *Places[P]) Yield(peer P, guest, keyed bool) {
	if keyed {
		p.Yielding = append(p.Yielding, peer)
		p.keyed++
		return
	}
	p.Yielding = slices.Insert(p.Yielding, len(p.Yielding)-p.keyed, peer)
	if guest {
		p.Guests = append(p.Guests, peer)
	}
}

// Verdict is the result of Places.Decide.
type Verdict int

// The verdicts.
const (
	Add     Verdict = iota
	Replace         // add the peer in place of another
	Defer           // see Announce
	Refuse
)

// Decide says how a new peer gets its place, and which peer it replaces. maxWaiting is how many
// guests the room lists before they connect.
func (p Places[P]) Decide(step Step, guest bool, maxWaiting int) (_ Verdict, replaced P) {
	crowded := guest && len(p.Guests) >= MaxWaiting(step, maxWaiting)
	switch {
	case p.Full && len(p.Yielding) == 0:
		return Refuse, replaced
	case step == Announce && (crowded || p.Full):
		return Defer, replaced
	case crowded:
		return Replace, p.Guests[0]
	case p.Full:
		return Replace, p.Yielding[0]
	}
	return Add, replaced
}

// MaxWaiting is the number of disconnected guests from which a further one gets no place of its own.
func MaxWaiting(step Step, listed int) int {
	if step == Connect {
		return MaxGuestsAway
	}
	return listed
}
