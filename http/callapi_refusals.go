package httpapi

import (
	"errors"
	"io/fs"
	"net/http"
	"strconv"
	"time"

	"github.com/gin-gonic/gin"

	"github.com/fjord-media/fjord/http/token"
	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/rules/admit"
	"github.com/fjord-media/fjord/internal/services/archive"
	"github.com/fjord-media/fjord/internal/services/hostrec"
)

// refuseWrongLink counts an invalid invitation, and responds if its address has sent too many.
func (a *callAPI) refuseWrongLink(c *gin.Context) bool {
	wait := a.wrongLinks.add(c.Request, time.Now())
	if wait > 0 {
		c.Header("Retry-After", strconv.Itoa(int(wait.Seconds())+1))
		const text = "This link is not complete, or not from this server, like many others that were tried from your address. Ask for a new one."
		writeJSON(c.Writer, http.StatusTooManyRequests, failure{text, "link-invalid"})
	}
	return wait > 0
}

// callErrors are the responses to visitors, who know nothing of this server. The call page translates by the code,
// so none may change. Errors after which a visitor would do the same share one.
var callErrors = []struct {
	err    error
	status int
	code   string
	text   string
}{
	{token.ErrNotYetValid, http.StatusBadRequest, "link-not-yet-valid", "This link is not valid yet. Open it again when the call begins."},
	{errRoomNotOpen, http.StatusNotFound, "room-not-open", "This call has not begun yet, or it is over. If you are early, open this link again later."},
	{token.ErrInvalid, http.StatusBadRequest, "link-invalid", "This link is not complete, or not from this server. Ask for a new one."},
	{token.ErrExpired, http.StatusGone, "link-expired", "This invitation has expired. Ask for a new link."},
	{room.ErrTokenRevoked, http.StatusGone, "link-revoked", "This link is no longer valid. Ask for a new one."},
	{errNotHost, http.StatusForbidden, "not-host", "Only a host can do that. Open a host link, or ask a host."},
	{errHostQuery, http.StatusBadRequest, "bad-request", "Expected a query such as ?locked=true, ?source=microphone or ?except=PEER_ID."},
	{admit.ErrLocked, http.StatusLocked, "room-locked", "The host has locked this call. Ask them to unlock it, and then join again."},
	{admit.ErrNoHostTools, http.StatusNotImplemented, "server-outdated", "The server of this call runs Fishjam, which has no host tools. Ask the operator to upgrade it."},
	{room.ErrNoAgents, http.StatusNotImplemented, "no-viewers", "The server of this call runs Fishjam, which has no viewers. Ask for a guest's link."},
	{room.ErrCompositionLimit, http.StatusServiceUnavailable, "recording-limit", "The server is recording as many calls as it may. Try again later."},
	{room.ErrNoDiskSpace, http.StatusServiceUnavailable, "no-disk-space", "The server has no space left for a recording. Ask the operator to free some."},
	{room.ErrComponentsDisabled, http.StatusConflict, "recording-off", recordingIsOff},
	{errNotListed, http.StatusServiceUnavailable, "recording-not-listed", "The call is being recorded, but the server could not store that. Stop the recording and start it again, or ask the operator for its files."},
	{fs.ErrNotExist, http.StatusNotFound, "no-such-recording", "This recording has no files, or they were deleted. Ask the operator whether there is a copy."},
	{archive.ErrNodeFailed, http.StatusServiceUnavailable, "recording-unavailable", "The server that has this recording does not respond. Try again later."},
	{archive.ErrBusy, http.StatusServiceUnavailable, "busy", "The server has too many downloads. Try again in a moment."},
	{hostrec.ErrBucket, http.StatusServiceUnavailable, "bucket-unreadable", "The server cannot read this recording from its bucket. Try again, or ask the operator to allow s3:ListBucket and s3:GetObject."},
	{errNotRecordable, http.StatusConflict, "not-recordable", "This call cannot be recorded. Ask the operator to turn on recording."},
	{room.ErrPeerNotFound, http.StatusNotFound, "no-such-peer", "This participant has left."},
	{room.ErrTrackNotFound, http.StatusNotFound, "no-such-track", "This participant no longer sends that."},
	{room.ErrNoModeration, http.StatusNotImplemented, "server-outdated", "The server of this call does not support that. Ask the operator to upgrade it."},
	{room.ErrUnsupported, http.StatusNotImplemented, "server-outdated", "A server of this call does not support that. Ask the operator to upgrade it."},
	{room.ErrNotFound, http.StatusNotFound, "room-ended", "This call has ended. For the next one, ask for a new link."},
	{room.ErrInvalidID, http.StatusNotFound, "room-ended", "This call has ended. For the next one, ask for a new link."},
	{room.ErrProjectLimit, http.StatusConflict, "project-limit", "This service has reached its limit of calls or participants. Try again later."},
	{room.ErrPeerLimit, http.StatusConflict, "room-full", "This call is full. Try again when somebody has left."}, // words:ok: a REST error
	{room.ErrPeersDisabled, http.StatusNotImplemented, "calls-off", "This server carries no calls: WebRTC is switched off. Tell whoever sent you the link."},
	{room.ErrNotStored, http.StatusServiceUnavailable, "not-stored", "The server cannot write to its disk, so this change may not outlast a restart. Tell the operator."},
	{room.ErrUnreachable, http.StatusServiceUnavailable, "unreachable", "The server that holds this call does not answer. Try again in a moment."},
}

func (a *callAPI) joinFailed(c *gin.Context, err error) {
	unread, isUnread := errors.AsType[unreadError](err)
	if isUnread {
		writeError(c.Writer, http.StatusBadRequest, unread.Error())
		return
	}

	for _, e := range callErrors {
		if errors.Is(err, e.err) {
			writeJSON(c.Writer, e.status, failure{e.text, e.code})
			return
		}
	}
	a.errors.internalError(c, err)
}

// generalCode is the code of an error below /call that callErrors lacks, such as one from before routing.
// It is "" for the other routes, whose errors keep Fishjam's form.
func generalCode(w http.ResponseWriter, status int) string {
	switch own := ownWriter(w); {
	case own == nil || !own.isCall:
		return ""
	case status == http.StatusTooManyRequests || status == http.StatusServiceUnavailable:
		return "busy"
	case status >= http.StatusInternalServerError:
		return "server-error"
	}
	return "bad-request"
}

// ownWriter finds the writer of entry below those of the router, or returns nil.
func ownWriter(w http.ResponseWriter) *countingWriter {
	switch w := w.(type) {
	case *countingWriter:
		return w
	case interface{ Unwrap() http.ResponseWriter }:
		return ownWriter(w.Unwrap())
	}
	return nil
}
