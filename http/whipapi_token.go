package httpapi

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"time"

	"github.com/fjord-media/fjord/http/token"
	"github.com/fjord-media/fjord/internal/base/reason"
	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/rules/admit"
	"github.com/fjord-media/fjord/internal/rules/project"
)

// errResponded says that a WHIP or WHEP request has got a redirect or an error already.
var errResponded = errors.New("the request has its response")

// namesSession reports whether a path has the id of a session. Only the session's client knows that
// id, so its token may have expired.
func namesSession(path []string) bool { return len(path) == 3 }

// bearerToken is "" if the request has none.
func bearerToken(r *http.Request) string {
	scheme, text, _ := strings.Cut(strings.TrimSpace(r.Header.Get("Authorization")), " ")
	if !strings.EqualFold(scheme, "Bearer") {
		return ""
	}
	return strings.TrimSpace(text)
}

// readOfferToken verifies the join token of a WHIP or WHEP request.
func (a *whipAPI) readOfferToken(r *http.Request, path []string) (joinRequest, error) {
	request, err := a.Admission.read(r.Context(), bearerToken(r))
	if request.expired && namesSession(path) {
		err = nil
	}
	path[0] = project.Of(request.room).Room(path[0])
	if err == nil && request.room != room.ID(path[0]) {
		err = token.ClaimError("it is for another room")
	}
	return request, err
}

// findOfferer authenticates a request that has a join token and is no offer, or responds.
func (a *whipAPI) findOfferer(w http.ResponseWriter, r *http.Request, path []string) (token.Claims, bool) {
	request, err := a.readOfferToken(r, path)
	if err == nil && len(path) == 1 {
		return token.Claims{Room: path[0]}, true
	}
	var peer room.Peer
	if err == nil {
		peer, err = a.Admission.find(r.Context(), request)
	}
	if err == nil && peer.ID != path[1] {
		err = token.ClaimError("it is for another peer")
	}
	if err != nil {
		a.refuseJoinToken(w, r, room.ID(path[0]), err)
		return token.Claims{}, false
	}
	return token.Claims{Room: path[0], Peer: peer.ID}, !a.redirectOffer(w, r, request.room)
}

// takeSignedOffer is takeOffer with a join token. It checks the offer first, so that an invalid one
// adds neither a room nor a peer.
func (a *whipAPI) takeSignedOffer(ctx context.Context, w http.ResponseWriter, r *http.Request, watch bool, path []string) {
	signed, err := a.readOfferToken(r, path)
	if err != nil {
		a.refuseJoinToken(w, r, room.ID(path[0]), err)
		return
	}
	text, ok := readOfferBody(w, r, sdpType)
	if !ok {
		return
	}
	request := offerRequest{watch: watch}
	_, err = readOffer(text, request)
	if err != nil {
		refuseOffer(w, err)
		return
	}
	var o *offerer
	var offer checkedOffer
	err = a.Admission.enter(ctx, signed, func(claims token.Claims, _ admit.Ticket) error {
		request.claims = claims
		if !a.redirectOffer(w, r, signed.room) {
			o, offer = a.offererOf(ctx, w, r, request, text)
		}
		if o == nil {
			return errResponded
		}
		return nil
	})
	switch {
	case err == nil:
		o.endWithKey(a.Admission.Projects, project.KeyOfToken(bearerToken(r)))
		a.answerOffer(ctx, w, r, request, o, offer)
	case !errors.Is(err, errResponded):
		if o != nil {
			o.endIfUnused(err)
		}
		a.refuseJoinToken(w, r, signed.room, err)
	}
}

// addOfferingGuest adds the peer of a request that has a guest's token.
func (a *whipAPI) addOfferingGuest(ctx context.Context, r *http.Request) error {
	peer, _ := a.Sockets.Tokens.Read(bearerToken(r), time.Now()) // it may be a stream key or a join token
	if peer.Guest == nil || a.Admission == nil {
		return nil
	}
	if time.Since(peer.Guest.Issued) > room.InvitedTimeout*time.Second {
		return a.Admission.ReturnGuest(ctx, peer)
	}
	return a.Admission.AddGuest(ctx, peer)
}

// redirectOffer responds, and reports true, if the room is on another node.
func (a *whipAPI) redirectOffer(w http.ResponseWriter, r *http.Request, id room.ID) bool {
	_, address, elsewhere := a.addresses.nodeOf(r.Context(), id)
	if elsewhere {
		w.Header().Set("Location", elsewhereURL(r, address))
		w.WriteHeader(http.StatusTemporaryRedirect)
	}
	return elsewhere
}

func (a *whipAPI) refuseJoinToken(w http.ResponseWriter, r *http.Request, id room.ID, err error) {
	if refuseEntry(w, err) {
		return
	}
	status, text := joinRefusal(id, err)
	if status == http.StatusUnauthorized {
		w.Header().Set("WWW-Authenticate", "Bearer")
	}
	a.refuseBearer(w, r, status, text, id)
}

func joinRefusal(id room.ID, err error) (status int, text string) {
	claim, isOfClaim := errors.AsType[token.ClaimError](err)
	switch {
	case errors.Is(err, token.ErrExpired):
		return http.StatusUnauthorized, "Expired token"
	case isOfClaim:
		return http.StatusUnauthorized, "Invalid token: " + string(claim)
	case errors.Is(err, token.ErrInvalid):
		return http.StatusUnauthorized, reason.After("Invalid token", err, token.ErrInvalid)
	case errors.Is(err, room.ErrTokenRevoked):
		return http.StatusUnauthorized, "Invalid token: " + room.ErrTokenRevoked.Error()
	case errors.Is(err, errRoomDeleted):
		return http.StatusNotFound, fmt.Sprintf("Room %s was deleted after the token was issued", id)
	case errors.Is(err, room.ErrNotFound):
		return http.StatusNotFound, fmt.Sprintf("Room %s does not exist", id)
	case errors.Is(err, room.ErrPeerNotFound):
		return http.StatusNotFound, "Peer does not exist"
	case errors.Is(err, room.ErrPeerLimit):
		return http.StatusServiceUnavailable, fmt.Sprintf("Reached webrtc peers limit in room %s", id)
	case errors.Is(err, room.ErrNoIdentities):
		return http.StatusNotImplemented, noIdentitiesText(id)
	}
	return http.StatusServiceUnavailable, fmt.Sprintf("The peer cannot join: %.200v", err)
}
