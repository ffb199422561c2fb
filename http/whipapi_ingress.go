package httpapi

import (
	"context"
	"errors"
	"net/http"

	"github.com/fjord-media/fjord/http/internal/livekit/ingress"
	"github.com/fjord-media/fjord/http/token"
	"github.com/fjord-media/fjord/internal/room"
)

// hasIngressKey reports whether a WHIP request has the key of one of LiveKit's ingresses as its token.
func (a *whipAPI) hasIngressKey(r *http.Request) bool {
	return a.LiveKit != nil && ingress.IsKey(bearerToken(r))
}

// authenticateEncoder returns nil after an error response. The key is valid for its room and its peer only.
func (a *whipAPI) authenticateEncoder(w http.ResponseWriter, r *http.Request, path []string) (*ingress.Encoder, token.Claims) {
	claims := token.Claims{Room: path[0]}
	e, err := a.LiveKit.Ingress.Authenticate(r.Context(), bearerToken(r), true)
	if watch, _, _ := a.offerPath(r.URL.Path); err == nil && (watch || e.RoomID() != room.ID(claims.Room)) {
		err = ingress.ErrKey
	}
	if err == nil && len(path) > 1 {
		claims.Peer = path[1]
		if peer, _ := a.peerOf(r.Context(), claims); !e.Owns(peer) {
			err = room.ErrPeerNotFound
		}
	}
	switch {
	case err == nil:
		return e, claims
	case errors.Is(err, ingress.ErrKey):
		a.refuseJoinToken(w, r, room.ID(claims.Room), token.ErrInvalid)
	default:
		a.refuseJoinToken(w, r, room.ID(claims.Room), err)
	}
	return nil, claims
}

// takeIngressOffer is takeOffer with such a key. It checks the offer first, so that an invalid one adds
// neither a room nor a peer.
func (a *whipAPI) takeIngressOffer(ctx context.Context, w http.ResponseWriter, r *http.Request, path []string) {
	e, claims := a.authenticateEncoder(w, r, path)
	if e == nil {
		return
	}
	text, ok := readOfferBody(w, r, sdpType)
	if !ok {
		return
	}
	request := offerRequest{claims: claims}
	if _, fault := readOffer(text, request); fault != nil {
		refuseOffer(w, fault)
		return
	}
	var profile []byte
	err := e.EnsureRoom(ctx)
	if err == nil && a.redirectOffer(w, r, e.RoomID()) {
		return
	}
	if err == nil {
		request.claims.Peer, profile, err = e.AddPeer(ctx)
	}
	if err != nil {
		e.NoteRefusal(err)
	}
	if errors.Is(err, room.ErrPeerConnected) {
		a.offerFailed(ctx, w, r, e.RoomID(), err)
	} else if err != nil {
		a.refuseJoinToken(w, r, e.RoomID(), err)
	} else if o, offer := a.offererOf(ctx, w, r, request, text); o != nil {
		first := o.adopt(profile)
		if a.answerOffer(ctx, w, r, request, o, offer); first && !o.ended() {
			e.Follow(request.claims.Peer, o.over)
		}
	}
}
