package httpapi

import (
	"errors"
	"fmt"
	"net/http"
	"strconv"
	"time"

	"github.com/gin-gonic/gin"

	"github.com/fjord-media/fjord/http/internal/access"
	"github.com/fjord-media/fjord/http/token"
	"github.com/fjord-media/fjord/room"
)

// joinPath is where holders of an invitation get a peer token.
const joinPath = "/call/join"

// How long an invitation is good, in seconds.
const (
	usualInvitation   = 24 * 60 * 60
	longestInvitation = room.MaxInvitationSeconds
)

// invitationJSON is the answer to POST /room/:room_id/invitation.
type invitationJSON struct {
	ExpiresAt time.Time `json:"expiresAt"`
	URL       string    `json:"url"`
}

// createInvitation is POST /room/:room_id/invitation. The invitation stands in the
// link's fragment, which browsers send to nobody.
func (a *api) createInvitation(c *gin.Context) {
	seconds := usualInvitation
	if v, ok := paramsOf(c.Request).get("validSeconds"); ok && v != nil {
		if seconds, ok = integer(v); !ok || seconds < 1 || seconds > longestInvitation {
			writeError(c.Writer, http.StatusBadRequest,
				fmt.Sprintf("Expected validSeconds to be a number from 1 to %d, got: %s", longestInvitation, inspect(v)))
			return
		}
	}
	id := room.ID(c.Param("room_id"))
	if _, err := a.Rooms.Get(c.Request.Context(), id); err != nil {
		a.roomFailed(c, id, err)
		return
	}
	if a.PeersDisabled {
		a.peerFailed(c, id, "", room.ErrPeersDisabled)
		return
	}
	until := time.Now().Add(time.Duration(seconds) * time.Second).UTC().Truncate(time.Second)
	grant := token.Invitation{Room: string(id), Until: until}
	var err error
	if a.BindsInvitations != nil && !a.BindsInvitations() {
		a.warn(c, "deleting the room does not revoke this invitation, because the cluster has a node of an older release")
	} else if grant.Life, err = room.LifeOf(c.Request.Context(), a.Rooms, id); err != nil {
		a.roomFailed(c, id, err)
		return
	}
	invitation := a.tokens.Invite(grant)
	if invitation == "" {
		writeError(c.Writer, http.StatusBadRequest, "The room's id is too long for an invitation")
		return
	}
	writeJSON(c.Writer, http.StatusCreated, data{invitationJSON{
		ExpiresAt: until, URL: access.PublicScheme(c.Request) + "://" + a.peerAddress(id) + "/call#" + invitation,
	}})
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
func (a *api) joinCall(c *gin.Context) {
	invitation, given := paramsOf(c.Request).body["invitation"].(string)
	if !given { // the other fields of a request without a token are not kept
		a.warn(c, "send the field 'invitation' in a JSON object, with Content-Type: application/json")
	}
	invited, err := a.Tokens.ReadInvitation(invitation, time.Now())
	if errors.Is(err, token.ErrInvalid) {
		if wait := a.wrongLinks.add(c.Request, time.Now()); wait > 0 {
			c.Header("Retry-After", strconv.Itoa(int(wait.Seconds())+1))
			writeError(c.Writer, http.StatusTooManyRequests,
				"This link is not complete, or not from this server, like many others that were tried from your address. Ask for a new one.")
			return
		}
	}
	if err != nil {
		a.joinFailed(c, err)
		return
	}
	id := room.ID(invited.Room)
	added, err := a.addPeerAt(c.Request.Context(), id, room.PeerConfig{Type: room.PeerWebRTC, EnableSimulcast: true, Invited: true, Life: invited.Life})
	if err != nil {
		a.joinFailed(c, err)
		return
	}
	answer := joinedJSON{
		PeerWebsocketURL: added.Address + peerSocketPath,
		Token:            a.Tokens.Sign(token.Claims{Room: invited.Room, Peer: added.Peer.ID}, time.Now()),
	}
	answer.Peer.ID = added.Peer.ID
	writeJSON(c.Writer, http.StatusCreated, data{answer})
}

// callErrors are what visitors are told, who know nothing of this server.
var callErrors = []struct {
	err    error
	status int
	text   string
}{
	{token.ErrInvalid, http.StatusBadRequest, "This link is not complete, or not from this server. Ask for a new one."},
	{token.ErrExpired, http.StatusGone, "This invitation has expired. Ask for a new link."},
	{room.ErrNotFound, http.StatusNotFound, "This call has ended."},
	{room.ErrInvalidID, http.StatusNotFound, "This call has ended."},
	{room.ErrPeerLimit, http.StatusConflict, "This call is full. Try again when somebody has left."}, // words:ok: a REST error
	{room.ErrPeersDisabled, http.StatusNotImplemented, "This server carries no calls: WebRTC is switched off."},
	{room.ErrUnreachable, http.StatusServiceUnavailable, "The server that holds this call does not answer. Try again in a moment."},
}

func (a *api) joinFailed(c *gin.Context, err error) {
	for _, e := range callErrors {
		if errors.Is(err, e.err) {
			writeError(c.Writer, e.status, e.text)
			return
		}
	}
	a.internalError(c, err)
}
