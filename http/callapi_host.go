package httpapi

import (
	"context"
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
	return a.invitationAt(c, time.Now())
}

func (a *callAPI) invitationAt(c *gin.Context, now time.Time) (token.Invitation, error) {
	text, given := paramsOf(c.Request).body["invitation"].(string)
	if !given { // the other fields of a request without a token are not kept
		a.errors.warn(c, "send the field 'invitation' in a JSON object, with Content-Type: application/json")
	}
	return a.Tokens.ReadInvitation(text, now)
}

// joinToken returns the field invitation, and reports whether that is a join token.
func (a *callAPI) joinToken(c *gin.Context) (string, bool) {
	text, _ := paramsOf(c.Request).body["invitation"].(string)
	return text, a.Admission != nil && token.IsJoin(text)
}

// readJoinToken responds if it refuses the token or the request's other fields.
func (a *callAPI) readJoinToken(c *gin.Context, text string) (joinRequest, bool) {
	request, err := a.Admission.read(c.Request.Context(), text)
	if err != nil {
		a.warnings.Log(slog.LevelWarn, "call page token", "the call page's join token was refused", "reason", err)
		notesOf(c).isRefusal = true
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
	return a.invitationAt(c, time.Unix(0, 0))
}

// guestToken reads the field token, and reports whether that is a valid one from /call/join.
func (a *callAPI) guestToken(c *gin.Context) (token.Peer, bool) {
	text, _ := paramsOf(c.Request).body["token"].(string)
	peer, err := a.Tokens.Read(text, time.Now())
	return peer, err == nil && peer.Guest != nil
}

// refuseLink responds with the reason why a request's link does not allow it.
func (a *callAPI) refuseLink(c *gin.Context, err error) {
	notesOf(c).isRefusal = errors.Is(err, token.ErrInvalid) || errors.Is(err, token.ErrExpired) || errors.Is(err, room.ErrTokenRevoked)
	if !errors.Is(err, token.ErrInvalid) || !a.refuseWrongLink(c) {
		a.joinFailed(c, err)
	}
}

// callGrant is what a request with an invitation may do.
type callGrant struct {
	token.Invitation
	// leftAt is set for a host whose session is of an earlier meeting, in Unix milliseconds. It only downloads
	// the recordings that began before.
	leftAt int64
}

// caller returns what a request is granted, and its room.
func (a *callAPI) caller(c *gin.Context) (callGrant, room.Room, error) {
	granted, r, err := a.grantOf(c)
	if err != nil {
		return granted, r, err
	}
	return granted, r, checkCallFields(c)
}

// grantOf is caller without the check of the fields. After an invitation has expired or was revoked, a token
// from /call/join grants what it did, with a zero Until, for as long as its peer may return.
func (a *callAPI) grantOf(c *gin.Context) (callGrant, room.Room, error) {
	ctx := c.Request.Context()
	invited, refusal := a.invitation(c)
	peer, isGuest := a.guestToken(c)
	if refusal == nil {
		r, err := a.invitedRoom(ctx, invited, peer.Peer)
		if err != nil || !r.Meeting.Revokes(invited.Edition) {
			return callGrant{Invitation: invited}, r, err
		}
		refusal = room.ErrTokenRevoked
	}
	if !isGuest || errors.Is(refusal, token.ErrInvalid) {
		return callGrant{}, room.Room{}, refusal
	}

	guest := peer.Guest
	granted := callGrant{Room: peer.Room, Life: guest.Life, Since: guest.Since, Chat: guest.Chat, Host: guest.Host, Viewer: guest.Viewer}
	r, err := a.invitedRoom(ctx, granted.Invitation, peer.Peer)
	i := indexOfPeer(r, peer.Peer)
	hasPeer := i >= 0 && (r.Peers[i].Status == room.Connected || !r.Meeting.Revokes(guest.Edition)) // the peer may outlast its pass
	if err != nil || hasPeer || r.Meeting.Knows(peer.Peer, time.Now().UnixMicro()) {
		return granted, r, err
	}

	r, err = a.invitedRoom(room.WithAway(ctx, peer.Peer), granted.Invitation)
	switch {
	case err != nil:
	case len(r.Away) == 0:
		err = refusal
	case r.Away[0].Ended:
		granted.leftAt = r.Away[0].LeftAt
	}
	return granted, r, err
}

// invitedRoom is the room of an invitation, with its attending and the named peers. A later room with its id is ErrNotFound.
func (a *callAPI) invitedRoom(ctx context.Context, invited token.Invitation, peers ...string) (room.Room, error) {
	id := room.ID(invited.Room)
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

// hostOf is caller for a host of any meeting. Otherwise it responds.
func (a *callAPI) hostOf(c *gin.Context) (callGrant, room.Room, bool) {
	granted, r, err := a.caller(c)
	if err == nil && !granted.Host {
		err = errNotHost
	}
	if err != nil {
		a.refuseLink(c, err)
		return granted, r, false
	}

	notes := notesOf(c)
	notes.host, notes.room = "link", string(r.ID)
	if peer, isGuest := a.guestToken(c); isGuest && peer.Room == string(r.ID) {
		notes.host = peer.Peer
	}
	return granted, r, true
}

// hostedRoom is the room of a request by a host of its present meeting. Otherwise it responds.
func (a *callAPI) hostedRoom(c *gin.Context) (room.Room, bool) {
	granted, r, ok := a.hostOf(c)
	if ok && granted.leftAt != 0 {
		a.joinFailed(c, room.ErrTokenRevoked)
		return r, false
	}
	return r, ok
}

// asHost is the handler of an action that needs a host's invitation. The room is always that of
// the invitation, never one that the request names.
func (a *callAPI) asHost(do func(*gin.Context, room.Room) error) gin.HandlerFunc {
	return func(c *gin.Context) {
		r, ok := a.hostedRoom(c)
		if !ok {
			return
		}
		if err := do(c, r); err != nil {
			a.joinFailed(c, err)
			return
		}
		noContent(c)
	}
}

func (a *callAPI) removeGuest(c *gin.Context, r room.Room) error {
	return a.Rooms.RemovePeer(c.Request.Context(), r.ID, c.Param("id"), "")
}

// voidPass is gentler than a removal, which would also revoke a join token.
func (a *callAPI) voidPass(c *gin.Context, r room.Room) error {
	return a.Rooms.Moderate(c.Request.Context(), r.ID, room.HostAction{Command: admit.Command{Tool: admit.Leave, Target: c.Param("id")}})
}

func (a *callAPI) muteGuest(muted bool) func(*gin.Context, room.Room) error {
	return func(c *gin.Context, r room.Room) error {
		return a.Rooms.Moderate(c.Request.Context(), r.ID, room.MuteTrack{Peer: c.Param("id"), Track: c.Param("track_id"), Muted: muted, ByHost: true})
	}
}

func (a *callAPI) endMeeting(c *gin.Context, r room.Room) error {
	return meetingEnd{a.Rooms, a.Logger}.carryOut(c.Request.Context(), r)
}

func isRecorded(r room.Room) bool {
	return slices.ContainsFunc(r.Components, func(c room.Component) bool { return c.Type == room.ComponentRecording })
}

func isStreamed(r room.Room) bool {
	return slices.ContainsFunc(r.Components, func(c room.Component) bool { return c.Type == room.ComponentHLS || c.Type == room.ComponentRTMP })
}

// hostTool reads the query, because only the invitation is kept of the body.
func (a *callAPI) hostTool(tool admit.Tool) gin.HandlerFunc {
	return a.asHost(func(c *gin.Context, r room.Room) error {
		command, err := readCommand(tool, c.Param("id"), params{query: formParams(c.Request.URL.Query())})
		if err != nil {
			return errHostQuery
		}

		command.ByHost = true
		command.Lasting = tool == admit.MuteAll // or a guest's second tab would be heard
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
	Muted    map[string][]string `json:"muted,omitempty"` // sources, by the id of their peer
	MutedAll bool                `json:"mutedAll,omitempty"`
}

func (a *callAPI) showMeetingToHost(c *gin.Context) {
	r, ok := a.hostedRoom(c)
	if !ok {
		return
	}

	meeting := hostMeetingJSON{meetingToJSON(r), map[string][]string{}, r.Meeting.MutedAll()}
	for _, p := range r.Peers {
		if len(p.Muted) > 0 && p.Status == room.Connected {
			meeting.Muted[p.ID] = p.Muted
		}
	}
	writeJSON(c.Writer, http.StatusOK, data{meeting})
}

// showAwayToHost is POST /call/away. Unlike the rest of the meeting, the page needs it only while its panel is open.
func (a *callAPI) showAwayToHost(c *gin.Context) {
	r, ok := a.hostedRoom(c)
	if !ok {
		return
	}

	r, err := a.Rooms.Get(room.WithAway(room.WithAttendingPeers(c.Request.Context()), ""), r.ID)
	if err != nil {
		a.joinFailed(c, err)
		return
	}
	writeJSON(c.Writer, http.StatusOK, data{awayToJSON(r)})
}
