package httpapi

import (
	"errors"
	"fmt"
	"io/fs"
	"net/http"
	"strconv"
	"strings"
	"time"

	"github.com/gin-gonic/gin"

	"github.com/fjord-media/fjord/http/token"
	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/rules/admit"
	"github.com/fjord-media/fjord/internal/services/archive"
	"github.com/fjord-media/fjord/internal/services/hostrec"
)

const (
	// callPrefix begins the paths that take an invitation in place of the API token.
	callPrefix = "/call/"
	// joinPath is where holders of an invitation get a peer token.
	joinPath = callPrefix + "join"
)

// takesInvitation reports whether a request is authorized by an invitation.
func takesInvitation(r *http.Request) bool {
	return strings.HasPrefix(trimSlashes(r.URL.Path), callPrefix)
}

// joinedJSON is the answer to POST /call/join: of the peer nothing but its id.
type joinedJSON struct {
	Peer struct {
		ID string `json:"id"`
	} `json:"peer"`
	PeerWebsocketURL string `json:"peer_websocket_url"` // without a scheme
	Token            string `json:"token"`
}

// joinCall is POST /call/join, for anybody who has an invitation. Nothing is done
// before its signature is checked.
func (a *callAPI) joinCall(c *gin.Context) {
	invited, err := a.invitation(c)
	if err == nil {
		err = checkCallFields(c)
	}
	if err != nil {
		a.refuseLink(c, err)
		return
	}

	name, _ := paramsOf(c.Request).body["name"].(string)
	guest := token.Guest{
		Life: invited.Life, Edition: invited.Edition, Since: invited.Since, Until: invited.Until.Unix(),
		Chat: invited.Chat, Host: invited.Host, Viewer: invited.Viewer, Name: fmt.Sprintf("%.60s", strings.TrimSpace(name)),
	}
	cfg := guestConfig(string(room.NewID()), guest, admit.Announce)
	added, err := a.addresses.addPeerAt(c.Request.Context(), a.Rooms, room.ID(invited.Room), cfg)
	if err != nil {
		a.joinFailed(c, err)
		return
	}
	guest.Issued = time.Now()
	answer := joinedJSON{
		PeerWebsocketURL: added.Address + peerSocketPath,
		Token:            a.Tokens.SignGuest(token.Claims{Room: invited.Room, Peer: added.Peer.ID}, guest),
	}
	answer.Peer.ID = added.Peer.ID
	writeJSON(c.Writer, http.StatusCreated, data{answer})
}

// stopWaiting is POST /call/stop_waiting. The guest denies its own token, which takes it off the hosts' list.
// A guest that is in the call stays there.
func (a *callAPI) stopWaiting(c *gin.Context) {
	if text, isJoinToken := a.joinToken(c); isJoinToken {
		a.actAsIdentity(c, text, admit.Withdraw)
		return
	}

	invited, r, err := a.caller(c)
	if err != nil {
		a.refuseLink(c, err)
		return
	}

	peer, isGuest := a.guestOf(c, invited.Room)
	if !isGuest {
		return
	}

	if !peer.Guest.Host && r.Meeting.Knows(peer.Peer, time.Now().UnixMicro()) {
		err = a.Rooms.Moderate(c.Request.Context(), r.ID, room.HostAction{Command: admit.Command{Tool: admit.Deny, Target: peer.Peer}})
	}
	if err != nil {
		a.joinFailed(c, err)
		return
	}
	noContent(c)
}

// leave is POST /call/leave. A participant gives up its pass, which a closed connection alone keeps.
func (a *callAPI) leave(c *gin.Context) {
	if text, isJoinToken := a.joinToken(c); isJoinToken {
		a.actAsIdentity(c, text, admit.Leave)
		return
	}

	invited, err := a.linkAtAnyTime(c)
	if err == nil {
		err = checkCallFields(c)
	}
	if err != nil {
		a.refuseLink(c, err)
		return
	}

	peer, isGuest := a.guestOf(c, invited.Room)
	if !isGuest {
		return
	}

	command := admit.Command{Tool: admit.Leave, Target: peer.Peer}
	if err := a.Rooms.Moderate(c.Request.Context(), room.ID(peer.Room), room.HostAction{Command: command}); err != nil {
		a.joinFailed(c, err)
		return
	}
	noContent(c)
}

// guestOf responds unless the request has the token of a room's guest.
func (a *callAPI) guestOf(c *gin.Context, roomID string) (token.Peer, bool) {
	peer, isGuest := a.guestToken(c)
	if !isGuest || peer.Room != roomID {
		writeError(c.Writer, http.StatusBadRequest, "Send the field 'token' from the response to /call/join.")
		return peer, false
	}
	return peer, true
}

// actAsIdentity carries out a participant's own tool for a join token, which stays usable.
func (a *callAPI) actAsIdentity(c *gin.Context, text string, tool admit.Tool) {
	request, err := a.Admission.read(text)
	if err != nil && !request.expired { // it may have expired during the call
		a.refuseLink(c, err)
		return
	}
	if err = checkCallFields(c); err != nil {
		a.joinFailed(c, err)
		return
	}

	command := admit.Command{Tool: tool, Target: request.peer.Identity.Subject}
	if err := a.Admission.Rooms().Moderate(c.Request.Context(), request.room, room.HostAction{Command: command}); err != nil {
		a.joinFailed(c, err)
		return
	}
	noContent(c)
}

func guestConfig(peer string, guest token.Guest, step admit.Step) room.PeerConfig {
	cfg := room.PeerConfig{Type: room.PeerWebRTC, EnableSimulcast: true, Invited: true, GuestID: peer, Life: guest.Life, Step: step}
	cfg.Entry = admit.Entry{Exempt: guest.Host, Name: guest.Name, Edition: guest.Edition}
	if guest.Viewer {
		cfg.Identity.Hidden, cfg.Permissions = true, room.Publishing(false)
	}
	if guest.Chat {
		cfg.Permissions.SendMessages = new(true)
	}
	return cfg
}

// refuseWrongLink counts an invalid invitation, and responds if its address has sent too many.
func (a *callAPI) refuseWrongLink(c *gin.Context) bool {
	wait := a.wrongLinks.add(c.Request, time.Now())
	if wait > 0 {
		c.Header("Retry-After", strconv.Itoa(int(wait.Seconds())+1))
		writeError(c.Writer, http.StatusTooManyRequests,
			"This link is not complete, or not from this server, like many others that were tried from your address. Ask for a new one.")
	}
	return wait > 0
}

// callErrors are what visitors are told, who know nothing of this server.
var callErrors = []struct {
	err    error
	status int
	text   string
}{
	{token.ErrNotYetValid, http.StatusBadRequest, "This link is not valid yet. Open it again when the call begins."},
	{errRoomNotOpen, http.StatusNotFound, "This call has not begun yet, or it is over. If you are early, open this link again later."},
	{token.ErrInvalid, http.StatusBadRequest, "This link is not complete, or not from this server. Ask for a new one."},
	{token.ErrExpired, http.StatusGone, "This invitation has expired. Ask for a new link."},
	{room.ErrTokenRevoked, http.StatusGone, "This link is no longer valid. Ask for a new one."},
	{errNotHost, http.StatusForbidden, "Only a host can do that. Open a host link, or ask a host."},
	{errHostQuery, http.StatusBadRequest, "Expected a query such as ?locked=true, ?source=microphone or ?except=PEER_ID."},
	{admit.ErrLocked, http.StatusLocked, "The host has locked this call. Ask them to unlock it, and then join again."},
	{admit.ErrNoHostTools, http.StatusNotImplemented, "The server of this call runs Fishjam, which has no host tools. Ask the operator to upgrade it."},
	{room.ErrNoAgents, http.StatusNotImplemented, "The server of this call runs Fishjam, which has no viewers. Ask for a guest's link."},
	{room.ErrCompositionLimit, http.StatusServiceUnavailable, "The server is recording as many calls as it may. Try again later."},
	{room.ErrNoDiskSpace, http.StatusServiceUnavailable, "The server has no space left for a recording. Ask the operator to free some."},
	{room.ErrComponentsDisabled, http.StatusConflict, recordingIsOff},
	{errNotListed, http.StatusServiceUnavailable, "The call is being recorded, but the server could not store that. Stop the recording and start it again, or ask the operator for its files."},
	{fs.ErrNotExist, http.StatusNotFound, "This recording has no files, or they were deleted. Ask the operator whether there is a copy."},
	{archive.ErrNodeFailed, http.StatusServiceUnavailable, "The server that has this recording does not respond. Try again later."},
	{archive.ErrBusy, http.StatusServiceUnavailable, "The server has too many downloads. Try again in a moment."},
	{hostrec.ErrBucket, http.StatusServiceUnavailable, "The server cannot read this recording from its bucket. Try again, or ask the operator to allow s3:ListBucket and s3:GetObject."},
	{errNotRecordable, http.StatusConflict, "This call cannot be recorded. Ask the operator to turn on recording."},
	{room.ErrPeerNotFound, http.StatusNotFound, "This participant has left."},
	{room.ErrTrackNotFound, http.StatusNotFound, "This participant no longer sends that."},
	{room.ErrNoModeration, http.StatusNotImplemented, "The server of this call does not support that. Ask the operator to upgrade it."},
	{room.ErrUnsupported, http.StatusNotImplemented, "A server of this call does not support that. Ask the operator to upgrade it."},
	{room.ErrNotFound, http.StatusNotFound, "This call has ended. For the next one, ask for a new link."},
	{room.ErrInvalidID, http.StatusNotFound, "This call has ended. For the next one, ask for a new link."},
	{room.ErrPeerLimit, http.StatusConflict, "This call is full. Try again when somebody has left."}, // words:ok: a REST error
	{room.ErrPeersDisabled, http.StatusNotImplemented, "This server carries no calls: WebRTC is switched off. Tell whoever sent you the link."},
	{room.ErrNotStored, http.StatusServiceUnavailable, "The server cannot write to its disk, so this change may not outlast a restart. Tell the operator."},
	{room.ErrUnreachable, http.StatusServiceUnavailable, "The server that holds this call does not answer. Try again in a moment."},
}

func (a *callAPI) joinFailed(c *gin.Context, err error) {
	unread, isUnread := errors.AsType[unreadError](err)
	if isUnread {
		writeError(c.Writer, http.StatusBadRequest, unread.Error())
		return
	}

	for _, e := range callErrors {
		if errors.Is(err, e.err) {
			writeError(c.Writer, e.status, e.text)
			return
		}
	}
	a.errors.internalError(c, err)
}
