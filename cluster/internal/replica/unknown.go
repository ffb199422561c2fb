package replica

import (
	"errors"

	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/rooms/roomrecord"
)

// A client that deletes something takes "not found" for success, although the other side of a network
// partition may have created it. These tombstones delete it when the sides merge.

// Knows reports whether a room exists, or with a peer id whether that peer does.
func (r *Replica) Knows(id room.ID, peer string) bool {
	_, err := r.Peer(id, peer)
	return err == nil || peer == "" && errors.Is(err, room.ErrPeerNotFound)
}

// DeleteUnknown ends all lives of a room up to now. room.ErrExists.
func (r *Replica) DeleteUnknown(id room.ID) error {
	if r.Knows(id, "") {
		return room.ErrExists
	}
	h := roomrecord.EndedHeader(id, r.Stamp())
	h.Home = write(r, r.self)
	r.commit(h)
	return nil
}

// DeleteUnknownPeer removes a peer of any life of a room. room.ErrExists.
func (r *Replica) DeleteUnknownPeer(id room.ID, peer string) error {
	if r.Knows(id, peer) {
		return room.ErrExists
	}
	unknown := Stamp{Time: roomrecord.UnknownTime, Node: r.self}
	h, life := roomrecord.EndedHeader(id, unknown), r.Stamp()
	h.Home = roomrecord.Register[Node]{At: unknown, Value: r.self}
	if s, err := r.find(id); err == nil {
		if s.Entry(peer) != nil { // it has a tombstone
			return nil
		}
		h, life = s.Header, s.Life.At
	}
	r.commit(h, Peer{ID: peer, Life: life, Added: unknown, Removed: write(r, &roomrecord.Removal{})})
	return nil
}

// The author of such a tombstone had nothing to report, so the owner that it reaches reports the end.
