package httpapi

import (
	"context"
	"net/http"
	"slices"
	"strings"

	"github.com/fjord-media/fjord/internal/base/lazyregexp"
	"github.com/fjord-media/fjord/internal/room"
)

// ICE credentials (RFC 8839 §5.4), with the further characters that clients use.
var iceCredential = lazyregexp.New(`^[\w+/=#-]{1,256}$`)

// patchOffer takes trickled candidates, which an ICE lite server does not need, or an ICE restart
// (RFC 9725 §4.3). If-Match is optional, because some clients do not send it.
func (a *whipAPI) patchOffer(ctx context.Context, w http.ResponseWriter, r *http.Request, request offerRequest) {
	fragment, ok := readOfferBody(w, r, fragmentType)
	if !ok {
		return
	}
	match := strings.TrimSpace(r.Header.Get("If-Match"))
	restarts := match == "*" || match == `"*"`
	o := a.Offers.find(request.claims)
	if o == nil {
		a.patchElsewhere(ctx, w, request, restarts)
		return
	}
	o.negotiating.Lock()
	defer o.negotiating.Unlock()
	session, current := o.find(request.session)
	switch ufrag := attribute(fragment, "ice-ufrag"); {
	case session == nil:
		writeError(w, http.StatusNotFound, "This session has ended")
	case match != "" && !restarts && match != session.etag:
		writeError(w, http.StatusPreconditionFailed, "If-Match is not the session's ETag")
	case ufrag == "" || slices.Contains(attributes(session.offer.sdp, "ice-ufrag"), ufrag):
		w.WriteHeader(http.StatusNoContent)
	case !iceCredential().MatchString(ufrag) || !iceCredential().MatchString(attribute(fragment, "ice-pwd")):
		writeError(w, http.StatusBadRequest, "An ICE restart needs a valid ice-ufrag and ice-pwd")
	case !current:
		writeError(w, http.StatusUnprocessableEntity, "This session has not connected yet: send a new offer")
	default:
		o.restartICE(ctx, w, session, fragment)
	}
}

// patchElsewhere is for a load balancer that has chosen another node than for the POST.
func (a *whipAPI) patchElsewhere(ctx context.Context, w http.ResponseWriter, request offerRequest, restarts bool) {
	switch peer, _ := a.peerOf(ctx, request.claims); {
	case peer.Status != room.Connected:
		writeError(w, http.StatusNotFound, "This session has ended")
	case restarts:
		writeError(w, http.StatusUnprocessableEntity, "This session is on another node: send a new offer")
	default:
		w.WriteHeader(http.StatusNoContent)
	}
}
