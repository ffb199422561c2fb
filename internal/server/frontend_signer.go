package server

import (
	"time"

	"github.com/fjord-media/fjord/http/token"
	"github.com/fjord-media/fjord/internal/room"
)

// PeerToken and Invitation are what other nodes get of this one.
func (f *frontend) PeerToken(id room.ID, peer string) string {
	return f.tokens.Sign(token.Claims{Room: string(id), Peer: peer}, time.Now())
}

// HiddenPeerToken implements cluster.Signer.
func (f *frontend) HiddenPeerToken(id room.ID, peer string) string {
	return f.tokens.SignHidden(token.Claims{Room: string(id), Peer: peer}, time.Now())
}

// Invitation implements cluster.Signer.
func (f *frontend) Invitation(id room.ID, life int64, until time.Time) string {
	return f.tokens.Invite(token.Invitation{Room: string(id), Life: life, Until: until})
}
