package roomactor

import (
	"cmp"
	"iter"
	"slices"

	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/rooms/roomrecord"
)

// shownPeer is a peer as its room shows it. It is never changed in place.
type shownPeer struct {
	room.Peer
	added roomrecord.Stamp
}

// peerOrder sorts a peerList.
type peerOrder func(a, b *shownPeer) int

func byAge(a, b *shownPeer) int { return cmp.Or(a.added.Compare(b.added), byID(a, b)) }
func byID(a, b *shownPeer) int  { return cmp.Compare(a.ID, b.ID) }

// maxChunk is about the square root of the size of the largest rooms, which minimizes what a change copies.
const maxChunk = 512

// peerList is a sorted list that shares its chunks with its frozen copies, so that a change in a large
// room copies few peers. All calls on one list must name the same order.
type peerList struct {
	chunks []*peerChunk
	size   int
	owner  *byte // identifies the chunks that no copy has; nil while a copy has the slice of chunks too
}

// peerChunk is never empty.
type peerChunk struct {
	peers []*shownPeer
	owner *byte
}

// freeze returns a copy that later changes do not affect.
func (l *peerList) freeze() peerList {
	l.owner = nil
	return *l
}

// locate returns where a peer is, or would be inserted.
func (l *peerList) locate(p *shownPeer, order peerOrder) (chunk, at int, found bool) {
	if l.size == 0 {
		return 0, 0, false
	}
	chunk, _ = slices.BinarySearchFunc(l.chunks[:len(l.chunks)-1], p, func(c *peerChunk, p *shownPeer) int { return order(c.peers[len(c.peers)-1], p) })
	at, found = slices.BinarySearchFunc(l.chunks[chunk].peers, p, order)
	return chunk, at, found
}

// find returns the peer that is equal in the order, or nil.
func (l *peerList) find(p *shownPeer, order peerOrder) *shownPeer {
	chunk, at, found := l.locate(p, order)
	if !found {
		return nil
	}
	return l.chunks[chunk].peers[at]
}

// own returns a chunk that may be changed.
func (l *peerList) own(chunk int) *peerChunk {
	if l.owner == nil {
		l.chunks, l.owner = slices.Clone(l.chunks), new(byte)
	}
	if len(l.chunks) == 0 {
		l.chunks = []*peerChunk{{owner: l.owner}}
	}
	if c := l.chunks[chunk]; c.owner != l.owner {
		l.chunks[chunk] = &peerChunk{slices.Clone(c.peers), l.owner}
	}
	return l.chunks[chunk]
}

// put adds or replaces a peer. It reports whether it has added one at the end.
func (l *peerList) put(p *shownPeer, order peerOrder) (appended bool) {
	chunk, at, found := l.locate(p, order)
	c := l.own(chunk)
	if found {
		c.peers[at] = p
		return false
	}
	appended = at == len(c.peers)
	c.peers = slices.Insert(c.peers, at, p)
	l.size++
	if len(c.peers) > maxChunk {
		l.chunks = slices.Insert(l.chunks, chunk+1, &peerChunk{slices.Clone(c.peers[maxChunk/2:]), l.owner})
		c.peers = slices.Clone(c.peers[:maxChunk/2])
	}
	return appended
}

func (l *peerList) remove(p *shownPeer, order peerOrder) {
	chunk, at, found := l.locate(p, order)
	if !found {
		return
	}
	c := l.own(chunk)
	c.peers = slices.Delete(c.peers, at, at+1)
	l.size--
	if len(c.peers) == 0 {
		l.chunks = slices.Delete(l.chunks, chunk, chunk+1)
	}
}

// from yields the peers after the first skipped ones.
func (l *peerList) from(skipped int) iter.Seq[*shownPeer] {
	return func(yield func(*shownPeer) bool) {
		skip := skipped
		for _, c := range l.chunks {
			n := min(skip, len(c.peers))
			skip -= n
			for _, p := range c.peers[n:] {
				if !yield(p) {
					return
				}
			}
		}
	}
}
