package httpapi

import (
	"cmp"
	"errors"
	"log/slog"
	"net/http"
	"slices"
	"time"

	"github.com/gin-gonic/gin"

	"github.com/fjord-media/fjord/http/token"
	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/rules/admit"
)

// Errors of requests with an invitation; callErrors has their texts.
var (
	errNotHost       = errors.New("the invitation is not a host's")
	errHostQuery     = errors.New("the query of a host tool is invalid")
	errNotRecordable = errors.New("the room cannot be recorded")
	errNotListed     = errors.New("the recording runs, but its room does not list it")
	// A join token, unlike an invitation, may be signed before its room is created.
	errRoomNotOpen = errors.New("the room of the join token does not exist")
)

// invitation verifies the one of a request.
func (a *callAPI) invitation(c *gin.Context) (token.Invitation, error) {
	text, given := paramsOf(c.Request).body["invitation"].(string)
	if !given { // the other fields of a request without a token are not kept
		a.errors.warn(c, "send the field 'invitation' in a JSON object, with Content-Type: application/json")
	}
	return a.Tokens.ReadInvitation(text, time.Now())
}

// joinToken returns the field invitation, and reports whether that is a join token.
func (a *callAPI) joinToken(c *gin.Context) (string, bool) {
	text, _ := paramsOf(c.Request).body["invitation"].(string)
	return text, a.Admission != nil && token.IsJoin(text)
}

// readJoinToken responds if it refuses the token or the request's other fields.
func (a *callAPI) readJoinToken(c *gin.Context, text string) (joinRequest, bool) {
	request, err := a.Admission.read(text)
	if err != nil {
		a.warnings.Log(slog.LevelWarn, "call page token", "the call page's join token was refused", "reason", err)
		wrong := errors.Is(err, token.ErrInvalid) && !errors.Is(err, token.ErrNotYetValid)
		if !wrong || !a.refuseWrongLink(c) {
			a.joinFailed(c, err)
		}
		return request, false
	}

	err = checkCallFields(c)
	if err != nil {
		a.joinFailed(c, err)
	}
	return request, err == nil
}

// linkAtAnyTime is the invitation of a request, even if it has expired.
func (a *callAPI) linkAtAnyTime(c *gin.Context) (token.Invitation, error) {
	text, _ := paramsOf(c.Request).body["invitation"].(string)
	return a.Tokens.ReadInvitation(text, time.Unix(0, 0))
}

// guestToken reads the field token, and reports whether that is a valid one from /call/join.
func (a *callAPI) guestToken(c *gin.Context) (token.Peer, bool) {
	text, _ := paramsOf(c.Request).body["token"].(string)
	peer, err := a.Tokens.Read(text, time.Now())
	return peer, err == nil && peer.Guest != nil
}

// refuseLink responds with the reason why a request's link does not allow it.
func (a *callAPI) refuseLink(c *gin.Context, err error) {
	if !errors.Is(err, token.ErrInvalid) || !a.refuseWrongLink(c) {
		a.joinFailed(c, err)
	}
}

// caller returns what a request is granted, and its room.
func (a *callAPI) caller(c *gin.Context) (token.Invitation, room.Room, error) {
	invited, r, err := a.grantOf(c)
	if err != nil {
		return invited, r, err
	}
	return invited, r, checkCallFields(c)
}

// grantOf is caller without the check of the fields. Expiry and revocation limit only the start of a session:
// after them, the peer token of a session that still runs grants what the invitation did, with a zero Until.
func (a *callAPI) grantOf(c *gin.Context) (token.Invitation, room.Room, error) {
	invited, refusal := a.invitation(c)
	peer, isGuest := a.guestToken(c)
	if refusal == nil {
		r, err := a.invitedRoom(c, invited, peer.Peer)
		if err != nil || !r.Meeting.Revokes(invited.Edition) {
			return invited, r, err
		}
		refusal = room.ErrTokenRevoked
	} else if !errors.Is(refusal, token.ErrExpired) {
		return invited, room.Room{}, refusal
	}
	if !isGuest {
		return invited, room.Room{}, refusal
	}
	invited = token.Invitation{Room: peer.Room, Life: peer.Guest.Life, Chat: peer.Guest.Chat, Host: peer.Guest.Host, Viewer: peer.Guest.Viewer}
	r, err := a.invitedRoom(c, invited, peer.Peer)
	present, now := slices.ContainsFunc(r.Peers, func(p room.Peer) bool { return p.ID == peer.Peer }), time.Now().UnixMicro()
	meeting := r.Meeting.For(peer.Guest.Host)
	waits := !peer.Guest.Host && meeting.Knows(peer.Peer, now)
	hasSession := waits || meeting.HasSession(peer.Peer, now)
	if err == nil && !present && (!hasSession || meeting.RefusesGuest(peer.Peer, peer.Guest.Edition, now)) {
		err = refusal
	}
	return invited, r, err
}

// invitedRoom is the room of an invitation, with its attending and the named peers. A later room with its id is ErrNotFound.
func (a *callAPI) invitedRoom(c *gin.Context, invited token.Invitation, peers ...string) (room.Room, error) {
	ctx, id := c.Request.Context(), room.ID(invited.Room)
	r, err := a.Rooms.Get(room.WithAttendingPeers(ctx, peers...), id)
	if err != nil || invited.Life == 0 {
		return r, err
	}
	life, err := a.Rooms.Life(ctx, id)
	if err != nil || life == invited.Life {
		return r, err
	}
	// The room may have absorbed that of the invitation. Then it lacks only the peer that is looked up.
	_, err = a.addresses.addPeerAt(ctx, a.Rooms, id, room.PeerConfig{Type: room.PeerWebRTC, Invited: true, Life: invited.Life, Step: admit.Find})
	if errors.Is(err, room.ErrPeerNotFound) {
		err = nil
	}
	return r, err
}

// hostedRoom is the room of a host's request. Otherwise it responds.
func (a *callAPI) hostedRoom(c *gin.Context) (room.Room, bool) {
	invited, r, err := a.caller(c)
	if err == nil && !invited.Host {
		err = errNotHost
	}
	if err != nil {
		a.refuseLink(c, err)
	}
	return r, err == nil
}

// asHost is the handler of an action that needs a host's invitation. The room is always that of
// the invitation, never one that the request names.
func (a *callAPI) asHost(action string, do func(*gin.Context, room.Room) error) gin.HandlerFunc {
	return func(c *gin.Context) {
		r, ok := a.hostedRoom(c)
		if !ok {
			return
		}
		if err := do(c, r); err != nil {
			a.joinFailed(c, err)
			return
		}
		a.Logger.Info("Host link used", "action", action, "room_id", r.ID, "peer_id", c.Param("id"))
		noContent(c)
	}
}

func (a *callAPI) removeGuest(c *gin.Context, r room.Room) error {
	return a.Rooms.RemovePeer(c.Request.Context(), r.ID, c.Param("id"), "")
}

func (a *callAPI) muteGuest(muted bool) func(*gin.Context, room.Room) error {
	return func(c *gin.Context, r room.Room) error {
		return a.Rooms.Moderate(c.Request.Context(), r.ID, room.MuteTrack{Peer: c.Param("id"), Track: c.Param("track_id"), Muted: muted})
	}
}

// endMeeting keeps the room, and so its invitations.
// A peer with a stream key stays, because its removal would revoke the key. So does one that the
// backend has added, if it is not connected.
func (a *callAPI) endMeeting(c *gin.Context, r room.Room) error {
	err := a.Rooms.Moderate(c.Request.Context(), r.ID, room.HostAction{Command: admit.Command{Tool: admit.End}})
	if errors.Is(err, admit.ErrNoHostTools) { // the meeting continues, and so must its recording
		return err
	}
	return cmp.Or(err, a.stopRecording(c, r))
}

func recordingsOf(r room.Room) []room.Component {
	return slices.DeleteFunc(slices.Clone(r.Components), func(c room.Component) bool { return c.Type != room.ComponentRecording })
}

func isStreamed(r room.Room) bool {
	return slices.ContainsFunc(r.Components, func(c room.Component) bool { return c.Type == room.ComponentHLS || c.Type == room.ComponentRTMP })
}

// hostTool reads the query, because only the invitation is kept of the body.
func (a *callAPI) hostTool(tool admit.Tool) gin.HandlerFunc {
	return a.asHost(string(tool), func(c *gin.Context, r room.Room) error {
		command, err := readCommand(tool, c.Param("id"), params{query: formParams(c.Request.URL.Query())})
		if err != nil {
			return errHostQuery
		}
		for _, action := range actionsOf(command) {
			if err := a.Rooms.Moderate(c.Request.Context(), r.ID, action); err != nil {
				return err
			}
		}
		return nil
	})
}

// hostMeetingJSON is the response to POST /call/meeting.
type hostMeetingJSON struct {
	meetingJSON
	Muted map[string][]string `json:"muted,omitempty"` // sources, by the id of their peer
}

func (a *callAPI) showMeetingToHost(c *gin.Context) {
	r, ok := a.hostedRoom(c)
	if !ok {
		return
	}

	meeting := hostMeetingJSON{meetingToJSON(r), map[string][]string{}}
	for _, p := range r.Peers {
		if len(p.Muted) > 0 && p.Status == room.Connected {
			meeting.Muted[p.ID] = p.Muted
		}
	}
	writeJSON(c.Writer, http.StatusOK, data{meeting})
}
