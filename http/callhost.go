package httpapi

import (
	"cmp"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"slices"
	"time"

	"github.com/gin-gonic/gin"

	"github.com/fjord-media/fjord/http/token"
	"github.com/fjord-media/fjord/room"
)

// Errors of requests with an invitation; callErrors has their texts.
var (
	errNotHost       = errors.New("the invitation is not a host's")
	errHostQuery     = errors.New("the query of a host tool is invalid")
	errNotRecordable = errors.New("the room cannot be recorded")
	// A join token, unlike an invitation, may be signed before its room is created.
	errRoomNotOpen = errors.New("the room of the join token does not exist")
)

// callRoutes adds the routes that take an invitation in place of the API token.
func (a *api) callRoutes(r gin.IRoutes) {
	r.POST(joinPath, a.joinCall)
	r.POST(callPrefix+"info", a.callInfo)
	r.POST(callPrefix+"peer/:id/remove", a.asHost("remove a peer", a.removeGuest))
	r.POST(callPrefix+"peer/:id/track/:track_id/mute", a.asHost("mute a track", a.muteGuest(true)))
	r.POST(callPrefix+"peer/:id/track/:track_id/unmute", a.asHost("unmute a track", a.muteGuest(false)))
	r.POST(callPrefix+"recording/start", a.asHost("start a recording", a.startRecording))
	r.POST(callPrefix+"recording/stop", a.asHost("stop a recording", a.stopRecording))
}

// callInfoJSON is the response to POST /call/info.
type callInfoJSON struct {
	Room             string `json:"room"`
	Chat             bool   `json:"chat"`
	Host             bool   `json:"host"`
	Recordable       bool   `json:"recordable"`
	Recording        bool   `json:"recording"`
	Streaming        bool   `json:"streaming"`
	Name             string `json:"name,omitempty"`             // of a join token's user
	GuestInvitation  string `json:"guestInvitation,omitempty"`  // for a host to pass on
	ViewerInvitation string `json:"viewerInvitation,omitempty"` // likewise
	Viewer           bool   `json:"viewer,omitempty"`
}

// callInfo is POST /call/info: what a visitor needs to know before joining.
func (a *api) callInfo(c *gin.Context) {
	text, _ := paramsOf(c.Request).body["invitation"].(string)
	if a.Admission != nil && token.IsJoin(text) {
		a.joinTokenInfo(c, text)
		return
	}
	invited, ok := a.invitation(c)
	if !ok {
		return
	}
	r, err := a.invitedRoom(c, invited)
	if err != nil {
		a.joinFailed(c, err)
		return
	}
	info := callInfoJSON{
		Room: invited.Room, Chat: invited.Chat, Host: invited.Host, Viewer: invited.Viewer, Recordable: invited.Host && a.recordable(r),
		Recording: len(componentsOf(r, room.ComponentRecording)) > 0, Streaming: len(componentsOf(r, room.ComponentHLS)) > 0,
	}
	if invited.Host {
		invited.Host = false
		info.GuestInvitation = a.Tokens.Invite(invited)
		invited.Viewer = true
		info.ViewerInvitation = a.Tokens.Invite(invited)
	}
	writeJSON(c.Writer, http.StatusOK, data{info})
}

// joinTokenInfo is callInfo for a link with a join token. It creates neither the room nor the peer.
func (a *api) joinTokenInfo(c *gin.Context, text string) {
	request, err := a.Admission.read(text)
	if err != nil {
		a.warnings.Log(slog.LevelWarn, "call page token", "the call page's join token was refused", "reason", err)
		wrong := errors.Is(err, token.ErrInvalid) && !errors.Is(err, token.ErrNotYetValid)
		if !wrong || !a.refuseWrongLink(c) {
			a.joinFailed(c, err)
		}
		return
	}
	r, err := a.Admission.Rooms().Get(c.Request.Context(), request.room)
	missing := errors.Is(err, room.ErrNotFound)
	switch {
	case missing && request.create == nil:
		a.joinFailed(c, errRoomNotOpen)
		return
	case err != nil && !missing:
		a.joinFailed(c, err)
		return
	}
	name, _ := request.peer.Identity.Attributes.Map()["name"].(string)
	writeJSON(c.Writer, http.StatusOK, data{callInfoJSON{
		Room: string(request.room), Name: cmp.Or(name, request.peer.Identity.Subject), Chat: request.peer.Permissions.Effective().SendMessages,
		Viewer:    request.peer.Identity.Hidden,
		Recording: len(componentsOf(r, room.ComponentRecording)) > 0, Streaming: len(componentsOf(r, room.ComponentHLS)) > 0,
	}})
}

// invitation verifies the one of a request, or responds with the reason why it is not valid.
func (a *api) invitation(c *gin.Context) (token.Invitation, bool) {
	text, given := paramsOf(c.Request).body["invitation"].(string)
	if !given { // the other fields of a request without a token are not kept
		a.warn(c, "send the field 'invitation' in a JSON object, with Content-Type: application/json")
	}
	invited, err := a.Tokens.ReadInvitation(text, time.Now())
	if err != nil && !(errors.Is(err, token.ErrInvalid) && a.refuseWrongLink(c)) {
		a.joinFailed(c, err)
	}
	return invited, err == nil
}

// invitedRoom is the room of an invitation. A later room with its id is ErrNotFound.
func (a *api) invitedRoom(c *gin.Context, invited token.Invitation) (room.Room, error) {
	ctx, id := c.Request.Context(), room.ID(invited.Room)
	r, err := a.Rooms.Get(ctx, id)
	if err != nil || invited.Life == 0 {
		return r, err
	}
	life, err := room.LifeOf(ctx, a.Rooms, id)
	if err == nil && life != invited.Life {
		err = room.ErrNotFound
	}
	return r, err
}

// hostedRoom is the room of a request with a host's invitation. Otherwise it responds.
func (a *api) hostedRoom(c *gin.Context) (r room.Room, ok bool) {
	invited, ok := a.invitation(c)
	if !ok {
		return r, false
	}
	err := errNotHost
	if invited.Host {
		r, err = a.invitedRoom(c, invited)
	}
	if err != nil {
		a.joinFailed(c, err)
	}
	return r, err == nil
}

// asHost is the handler of an action that needs a host's invitation. The room is always that of
// the invitation, never one that the request names.
func (a *api) asHost(action string, do func(*gin.Context, room.Room) error) gin.HandlerFunc {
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

func (a *api) removeGuest(c *gin.Context, r room.Room) error {
	return room.RemovePeer(c.Request.Context(), a.Peers, r.ID, c.Param("id"), "")
}

func (a *api) muteGuest(muted bool) func(*gin.Context, room.Room) error {
	return func(c *gin.Context, r room.Room) error {
		return room.Moderate(c.Request.Context(), a.Peers, r.ID, room.MuteTrack{Peer: c.Param("id"), Track: c.Param("track_id"), Muted: muted})
	}
}

// hostRecording is the recording that a host starts.
func hostRecording() room.ComponentConfig {
	return room.ComponentConfig{Type: room.ComponentRecording, Options: map[string]any{"format": "mp4"}}
}

// recordable reports whether the room takes a recording, if it has none.
func (a *api) recordable(r room.Room) bool {
	r.Components = nil
	return a.Components != nil && a.componentFault(hostRecording(), r) == ""
}

// startRecording succeeds if the room is recorded already, so that two hosts may press at once.
func (a *api) startRecording(c *gin.Context, r room.Room) error {
	if !a.recordable(r) {
		return errNotRecordable
	}
	options, err := room.ReadComponentOptions(room.ComponentRecording, hostRecording().Options)
	if err != nil {
		return err
	}
	ctx := c.Request.Context()
	_, err = a.Components.AddComponent(ctx, r.ID, room.ComponentConfig{Type: room.ComponentRecording, Options: options})
	if err == nil {
		return nil
	}
	if errors.Is(err, room.ErrComponentLimit) {
		if now, failed := a.Rooms.Get(ctx, r.ID); failed == nil && len(componentsOf(now, room.ComponentRecording)) > 0 {
			return nil
		}
	}
	// The host gets a general text, so the operator needs the cause.
	if errors.Is(err, room.ErrComponentsDisabled) {
		err = fmt.Errorf("%w: %s", err, howToEnable(room.ComponentRecording))
	}
	if _, cause := componentRefusal(err, r.ID, room.ComponentRecording); cause != "" || errors.Is(err, room.ErrComponentsDisabled) {
		a.Logger.Warn("A host cannot start a recording", "room_id", r.ID, "reason", err)
		return errors.Join(errNotRecordable, err)
	}
	return err
}

func (a *api) stopRecording(c *gin.Context, r room.Room) error {
	for _, recording := range componentsOf(r, room.ComponentRecording) {
		if a.Components == nil {
			return errNotRecordable
		}
		if err := a.Components.DeleteComponent(c.Request.Context(), r.ID, recording.ID); err != nil && !errors.Is(err, room.ErrComponentNotFound) {
			return err
		}
	}
	return nil
}

func componentsOf(r room.Room, kind string) []room.Component {
	return slices.DeleteFunc(slices.Clone(r.Components), func(c room.Component) bool { return c.Type != kind })
}
