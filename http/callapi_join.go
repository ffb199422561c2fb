package httpapi

import (
	"fmt"
	"net/http"
	"strings"
	"time"

	"github.com/gin-gonic/gin"

	"github.com/fjord-media/fjord/http/token"
	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/rules/admit"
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
	guest.Muted = paramsOf(c.Request).body["muted"] == "true"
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
	request, err := a.Admission.read(c.Request.Context(), text)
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
	cfg.Entry = admit.Entry{Exempt: guest.Host, Name: guest.Name, JoinsMuted: guest.Muted, Edition: guest.Edition}
	if guest.Viewer {
		cfg.Identity.Hidden, cfg.Permissions = true, room.Publishing(false)
	}
	if guest.Chat {
		cfg.Permissions.SendMessages = new(true)
	}
	return cfg
}
