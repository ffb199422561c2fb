package replica

import (
	"errors"

	"github.com/fjord-media/fjord/room"
)

// A client that deletes something takes "not found" for success, although the other side of a network
// partition may have created it. These tombstones delete it when the sides merge.

// unknownTime is their creation time. It precedes all others, so they are kept for every absent node.
const unknownTime = 1

// Knows reports whether a room exists, or with a peer id whether that peer does.
func (r *Replica) Knows(id room.ID, peer string) bool {
	_, _, err := r.findPeer(id, peer)
	return err == nil || peer == "" && errors.Is(err, room.ErrPeerNotFound)
}

// DeleteUnknown ends all lives of a room up to now. room.ErrExists.
func (r *Replica) DeleteUnknown(id room.ID) error {
	if r.Knows(id, "") {
		return room.ErrExists
	}
	h := endedHeader(id, r.Stamp())
	h.Home = write(r, r.self)
	r.commit(h)
	return nil
}

// DeleteUnknownPeer removes a peer of any life of a room. room.ErrExists.
func (r *Replica) DeleteUnknownPeer(id room.ID, peer string) error {
	if r.Knows(id, peer) {
		return room.ErrExists
	}
	unknown := Stamp{unknownTime, r.self}
	h, life := endedHeader(id, unknown), r.Stamp()
	h.Home = Register[Node]{unknown, r.self}
	if s, err := r.find(id); err == nil {
		if s.peers[peer] != nil { // it has a tombstone
			return nil
		}
		h, life = s.Header, s.Life.At
	}
	r.commit(h, Peer{ID: peer, Life: life, Added: unknown, Removed: write(r, &Removal{})})
	return nil
}

func endedHeader(id room.ID, life Stamp) Header {
	return Header{ID: id, Life: Register[room.Config]{At: life}, Deleted: Register[bool]{At: life}, First: unknownTime, OnDisks: forever}
}

// The author of such a tombstone had nothing to report, so the owner that it reaches reports the end.

func (h *Header) deletesUnknown() bool { return h.Life.Value.RoomID == "" && h.over(h.Life.At) }
func (p *Peer) deletesUnknown() bool   { return p.Added.Time == unknownTime }
