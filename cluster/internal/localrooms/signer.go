package localrooms

import (
	"errors"
	"time"

	"github.com/fjord-media/fjord/room"
)

// Signer signs what clients enter this node's rooms with.
type Signer interface {
	PeerToken(id room.ID, peer string) string
	// Invitation is "" when the room's id is too long for one.
	Invitation(id room.ID, until time.Time) string
}

// BindingSigner is a Signer whose invitations end with their room.
type BindingSigner interface {
	// BoundInvitation is Invitation for the room with this life only (see room.Lives).
	BoundInvitation(id room.ID, life int64, until time.Time) string
}

// HidingSigner is a Signer that has tokens for hidden viewers, which nodes that would show them refuse.
type HidingSigner interface {
	HiddenPeerToken(id room.ID, peer string) string
}

// PeerToken signs the kind of token that a peer needs.
func PeerToken(s Signer, id room.ID, peer string, hidden bool) string {
	if hiding, ok := s.(HidingSigner); ok && hidden {
		return hiding.HiddenPeerToken(id, peer)
	}
	return s.PeerToken(id, peer)
}

// ErrNoSigner is the error of a node without a Signer.
var ErrNoSigner = errors.New("this node signs nothing for others")
