package sockets

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/fjord-media/fjord/http/token"
	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/rules/admit"
)

// emptyRooms has no peer. It records what a websocket asks of it.
type emptyRooms struct {
	ticket   admit.Ticket
	returned bool
}

func (*emptyRooms) Enter(_ context.Context, _ string, join func(token.Claims, admit.Ticket) error) error {
	return join(token.Claims{}, admit.Ticket{Issued: 5, Expired: true})
}

func (*emptyRooms) AddGuest(context.Context, token.Peer) error { return nil }
func (*emptyRooms) RoomOf(context.Context, string) room.ID     { return "" }
func (*emptyRooms) Removed(_ room.ID, peer string) bool        { return peer == "removed" }

func (r *emptyRooms) ReturnGuest(context.Context, token.Peer) error {
	r.returned = true
	return room.ErrPeerNotFound
}

func (r *emptyRooms) Join(_ context.Context, _ room.ID, _ string, sink room.PeerSink) (room.PeerSession, error) {
	r.ticket = admit.TicketOf(sink)
	return nil, room.ErrPeerNotFound
}

// The room decides about an expired token, so it must learn of the expiry and the session.
func TestRoomGetsTheTicketOfAToken(t *testing.T) {
	signer, err := token.New("secret")
	if err != nil {
		t.Fatal(err)
	}
	now, long, claims := time.Now(), time.Now().Add(-token.MaxAge-time.Minute), token.Claims{Room: "r", Peer: "p"}
	for name, c := range map[string]struct {
		text             string
		issued           int64
		expired, returns bool
	}{
		"a peer token":           {text: signer.Sign(claims, now)},
		"an expired peer token":  {text: signer.Sign(claims, long), expired: true},
		"a guest":                {text: signer.SignGuest(claims, token.Guest{Issued: now}), returns: true},
		"an expired guest token": {text: signer.SignGuest(claims, token.Guest{Issued: long}), expired: true},
		"an expired join token":  {text: "e30.e30.", issued: 5, expired: true},
	} {
		rooms := &emptyRooms{}
		p := &peerSession{sockets: New(t.Context(), Options{Tokens: signer, Admitter: rooms, Join: rooms.Join})}
		err := p.enter(t.Context(), c.text, &peerSink{client: room.Client{ID: "client"}})
		want := admit.Ticket{Key: admit.SessionKey(c.text, "client"), Issued: c.issued, Expired: c.expired}
		if rooms.ticket != want || rooms.returned != c.returns || errors.Is(err, token.ErrExpired) != c.expired {
			t.Errorf("%s: %+v, %v", name, rooms, err)
		}
	}
}
