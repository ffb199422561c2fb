package sockets

import (
	"context"
	"errors"
	"strings"
	"time"

	"github.com/fjord-media/fjord/http/token"
	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/rules/admit"
)

// Admitter turns the tokens of backends and guests into peers.
type Admitter interface {
	// Enter calls join with the peer of a join token.
	Enter(ctx context.Context, text string, join func(token.Claims, admit.Ticket) error) error
	// AddGuest adds the peer of a guest's token if the room lacks it.
	AddGuest(ctx context.Context, guest token.Peer) error
	// ReturnGuest adds it for an older token, if the room remembers the guest.
	ReturnGuest(ctx context.Context, guest token.Peer) error
	// Removed reports whether the backend or a host has removed a peer.
	Removed(id room.ID, peer string) bool
	// RoomOf is the room of a join token, even if that is refused.
	RoomOf(ctx context.Context, text string) room.ID
	// Join also reaches a room on another node.
	Join(ctx context.Context, id room.ID, peer string, sink room.PeerSink) (room.PeerSession, error)
}

// enter joins the websocket to the peer of a token. p.room may be set despite an error.
func (p *peerSession) enter(ctx context.Context, text string, sink *peerSink) error {
	admitter := p.sockets.Admitter
	if admitter == nil {
		claims, err := p.sockets.Tokens.Verify(text, time.Now())
		if err != nil {
			return err
		}
		return p.join(ctx, p.sockets.Join, claims, sink)
	}
	key := admit.SessionKey(text, sink.client.ID)
	if token.IsJoin(strings.TrimSpace(text)) {
		return admitter.Enter(ctx, strings.TrimSpace(text), func(claims token.Claims, ticket admit.Ticket) error {
			sink.ticket = ticket
			sink.ticket.Key = key
			return p.join(ctx, admitter.Join, claims, sink)
		})
	}
	peer, err := p.sockets.Tokens.Read(text, time.Now())
	if err == nil && peer.Guest != nil {
		err = admitter.AddGuest(ctx, peer)
	}
	if err != nil {
		return err
	}
	sink.ticket = admit.Ticket{Key: key, Expired: peer.Expired}
	// The agents' SDK connects to the node of its REST requests, and the call page may to its own.
	join := p.sockets.Join
	if sink.client.Agent || peer.Guest != nil {
		join = admitter.Join
	}
	err = p.join(ctx, join, peer.Claims, sink)
	if errors.Is(err, room.ErrPeerNotFound) && peer.Guest != nil && !peer.Expired {
		if err = admitter.ReturnGuest(ctx, peer); err == nil {
			err = p.join(ctx, join, peer.Claims, sink)
		}
	}
	if errors.Is(err, room.ErrNotFound) && peer.Signed < p.sockets.RestartedAt {
		return token.ErrInvalid
	}
	return err
}

// wasRemoved reports whether a reconnecting client has missed the removal of its peer. Any refusal
// can mean that, because its token may have expired or its room ended since.
func (p *peerSession) wasRemoved(ctx context.Context, text string) bool {
	admitter := p.sockets.Admitter
	if p.lastPeer == "" || admitter == nil {
		return false
	}
	if token.IsJoin(strings.TrimSpace(text)) {
		return admitter.Removed(admitter.RoomOf(ctx, strings.TrimSpace(text)), p.lastPeer)
	}

	peer, _ := p.sockets.Tokens.Read(text, time.Now()) // an invalid token has no room
	return admitter.Removed(room.ID(peer.Room), p.lastPeer)
}

// refusalOf is the close reason of an error that a reconnect would not fix, or "". Published SDKs
// recognize a reason only by its whole text, so only mistakes of the backend get a cause appended.
func refusalOf(err error) string {
	if claim := token.ClaimError(""); errors.As(err, &claim) {
		return claim.Error()
	}
	for _, known := range joinErrors {
		if errors.Is(err, known.err) {
			return known.reason
		}
	}
	return ""
}
