package httpapi

import (
	"context"
	"io"
	"net/http"
	"regexp"
	"slices"
	"strings"

	"github.com/fjord-media/fjord/internal/wire/whipframe"
	"github.com/fjord-media/fjord/room"
)

// ICE credentials (RFC 8839 §5.4), with the further characters that clients use.
var iceCredential = regexp.MustCompile(`^[\w+/=#-]{1,256}$`)

// patchOffer takes trickled candidates, which an ICE lite server does not need, or an ICE restart
// (RFC 9725 §4.3). If-Match is optional, because earlier releases sent no ETag.
func (a *api) patchOffer(ctx context.Context, w http.ResponseWriter, r *http.Request, request offerRequest) {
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
	case !iceCredential.MatchString(ufrag) || !iceCredential.MatchString(attribute(fragment, "ice-pwd")):
		writeError(w, http.StatusBadRequest, "An ICE restart needs a valid ice-ufrag and ice-pwd")
	case !current:
		writeError(w, http.StatusUnprocessableEntity, "This session has not connected yet: send a new offer")
	default:
		o.restartICE(ctx, w, session, fragment)
	}
}

// patchElsewhere is for a load balancer that has chosen another node than for the POST.
func (a *api) patchElsewhere(ctx context.Context, w http.ResponseWriter, request offerRequest, restarts bool) {
	switch peer, _ := a.peerOf(ctx, request.claims); {
	case peer.Status != room.Connected:
		writeError(w, http.StatusNotFound, "This session has ended")
	case restarts:
		writeError(w, http.StatusUnprocessableEntity, "This session is on another node: send a new offer")
	default:
		w.WriteHeader(http.StatusNoContent)
	}
}

// restartICE is called with o.negotiating held.
func (o *offerer) restartICE(ctx context.Context, w http.ResponseWriter, session *offerSession, fragment string) {
	offer := session.offer
	for _, name := range []string{"ice-ufrag", "ice-pwd"} {
		offer.sdp = regexp.MustCompile(`a=`+name+`:\S*`).ReplaceAllLiteralString(offer.sdp, "a="+name+":"+attribute(fragment, name))
	}
	answer, err := o.exchange(ctx, whipframe.Request{SDP: offer.sdp, Restart: true})
	if err != nil {
		writeError(w, http.StatusServiceUnavailable, err.Error())
		return
	}
	session.offer.sdp, session.etag = offer.sdp, newETag()
	w.Header().Set("Content-Type", fragmentType)
	w.Header().Set("ETag", session.etag)
	_, _ = io.WriteString(w, iceFragment(answer.SDP))
}

// iceFragment keeps the ICE attributes of an answer's first usable m-line (RFC 8840 §9).
func iceFragment(answer string) string {
	sections := strings.Split(answer, "\nm=")
	i := max(0, slices.IndexFunc(sections, func(section string) bool { return attribute(section, "ice-ufrag") != "" }))
	var kept strings.Builder
	for line := range strings.Lines(sections[0] + "\nm=" + strings.TrimSpace(sections[i]) + "\r\n") {
		if slices.ContainsFunc([]string{"m=", "a=ice-", "a=group:", "a=mid:", "a=candidate:"}, func(p string) bool { return strings.HasPrefix(line, p) }) {
			kept.WriteString(line)
		}
	}
	return kept.String() + "a=end-of-candidates\r\n"
}
