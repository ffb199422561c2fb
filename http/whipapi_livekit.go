package httpapi

import (
	"context"
	"encoding/json"
	"fmt"
	"log/slog"
	"mime"
	"net/http"
	"strings"

	"github.com/fjord-media/fjord/http/internal/access"
	"github.com/fjord-media/fjord/http/internal/livekit/auth"
	"github.com/fjord-media/fjord/http/internal/livekit/rtc"
	"github.com/fjord-media/fjord/http/token"
	"github.com/fjord-media/fjord/internal/rules/budget"
	"github.com/fjord-media/fjord/internal/wire/livekit"
	"github.com/fjord-media/fjord/internal/wire/livekit/lkpb"
)

// LiveKit takes offers at /whip/v1, with a join token that names the room. The session is /whip/v1/{participant's sid}.
const liveKitWHIP = "v1"

// isForLiveKit chooses by the token, because the path is also that of a room with the id v1.
func (a *whipAPI) isForLiveKit(r *http.Request, watch bool, path []string) bool {
	return a.liveKitClients != nil && !watch && path[0] == liveKitWHIP && !namesSession(path) && auth.HasVideoGrant(r) && a.liveKitClients.Keys.Serve(r)
}

func (a *whipAPI) serveLiveKit(ctx context.Context, w http.ResponseWriter, r *http.Request, path []string) {
	e, err := a.liveKitClients.ReadEncoder(r)
	switch {
	case err != nil:
	case r.Method == http.MethodGet || r.Method == http.MethodHead:
		w.WriteHeader(http.StatusNoContent)
	case r.Method == http.MethodPost && len(path) == 1:
		err = a.takeLiveKitOffer(ctx, w, r, e)
	case (r.Method == http.MethodDelete || r.Method == http.MethodPatch) && len(path) > 1:
		err = a.changeLiveKitSession(ctx, w, r, e, path[1])
	default:
		w.Header().Set("Allow", offerMethods(path))
		w.WriteHeader(http.StatusMethodNotAllowed)
	}
	if err == nil {
		return
	}

	status, text := e.Refusal(r, err)
	a.warnings.Log(slog.LevelWarn, fmt.Sprintf("livekit %.200s %s", text, e.RoomID()), "refused a WHIP or WHEP request",
		"reason", err, "room_id", e.RoomID(), "identity", fmt.Sprintf("%.100s", e.Identity()), "remote", r.RemoteAddr, "request_id", w.Header().Get("X-Request-Id"))
	if status == http.StatusUnauthorized {
		w.Header().Set("WWW-Authenticate", "Bearer")
	}
	writeError(w, status, text)
}

// takeLiveKitOffer responds, or returns an error. It checks the offer and the grants first, so that a refusal
// for them adds neither a room nor a peer, and replaces no participant.
func (a *whipAPI) takeLiveKitOffer(ctx context.Context, w http.ResponseWriter, r *http.Request, e *rtc.Encoder) error {
	if !hasLiveKitType(w, r, sdpType) {
		return nil
	}
	text, ok := readOfferBody(w, r, sdpType)
	if !ok {
		return nil
	}
	offer, fault := readOffer(text, offerRequest{})
	if fault != nil {
		refuseOffer(w, fault)
		return nil
	}
	tracks, err := describeLiveKitTracks(e, offer)
	if err != nil {
		return err
	}

	// Each offer is a new participant, so the budget is that of the identity, as for a websocket.
	if a.redirectOffer(w, r, e.RoomID()) || !a.withinBudget(ctx, w, token.Claims{Room: string(e.RoomID()), Peer: e.Identity()}, budget.Joins) {
		return nil
	}
	join, err := e.Admit(ctx)
	if err != nil || a.redirectOffer(w, r, e.RoomID()) { // a new room may be on another node
		return err
	}

	request := offerRequest{claims: token.Claims{Room: string(e.RoomID()), Peer: join.Peer}, location: "/whip/" + liveKitWHIP}
	o := newOfferer()
	o.addr, o.ticket, o.metadata = access.ClientAddr(r), join.Ticket, join.Profile.Encode()
	o.details = e.Details()
	o.forget = func() { a.Offers.forget(request.claims, o) }
	if o.peer, err = a.Sockets.Join(ctx, e.RoomID(), join.Peer, o); err != nil {
		return err
	}
	a.Offers.add(request.claims, o)
	o.endWithKey(a.LiveKit.Keys.Projects, e.Key())

	offer.session, offer.trackMetadata = join.Profile.SID, map[string]json.RawMessage{}
	for mid, info := range tracks {
		offer.tracks[mid] = livekit.NewTrackSID(join.Peer)
		offer.trackMetadata[mid] = livekit.TrackMetadata(join.Profile.SID, info)
	}
	a.answerOffer(ctx, w, r, request, o, offer)
	return nil
}

// describeLiveKitTracks has the offer's tracks by mid.
func describeLiveKitTracks(e *rtc.Encoder, offer checkedOffer) (_ map[string]*lkpb.TrackInfo, err error) {
	tracks := map[string]*lkpb.TrackInfo{}
	for _, section := range strings.Split(offer.sdp, "\nm=")[1:] {
		mid := attribute(section, "mid")
		if offer.tracks[mid] == "" {
			continue
		}

		kind, _, _ := strings.Cut(section, " ")
		if tracks[mid], err = e.Track(kind); err != nil {
			return nil, err
		}
	}
	return tracks, nil
}

// changeLiveKitSession responds to a DELETE or a PATCH, or returns an error.
func (a *whipAPI) changeLiveKitSession(ctx context.Context, w http.ResponseWriter, r *http.Request, e *rtc.Encoder, sid string) error {
	if (r.Method == http.MethodPatch && !hasLiveKitType(w, r, fragmentType)) || a.redirectOffer(w, r, e.RoomID()) {
		return nil
	}
	peer, err := e.Find(ctx, sid)
	if err != nil {
		return err
	}

	request := offerRequest{claims: token.Claims{Room: string(e.RoomID()), Peer: peer}, session: sid}
	switch {
	case !a.withinBudget(ctx, w, request.claims, budget.Negotiations):
	case r.Method == http.MethodDelete:
		a.endOffer(ctx, w, request)
	default:
		a.patchOffer(ctx, w, r, request)
	}
	return nil
}

// hasLiveKitType refuses another Content-Type with livekit-server's status.
func hasLiveKitType(w http.ResponseWriter, r *http.Request, want string) bool {
	kind, _, _ := mime.ParseMediaType(r.Header.Get("Content-Type"))
	if kind != want {
		writeError(w, http.StatusBadRequest, "The Content-Type must be "+want)
	}
	return kind == want
}
