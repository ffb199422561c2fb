package httpapi

import (
	"errors"
	"fmt"
	"net/http"

	"github.com/gin-gonic/gin"

	"github.com/fjord-media/fjord/internal/base/jsonvalue"
	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/rules/roomerr"
	"github.com/fjord-media/fjord/internal/wire/operations"
)

// moderationRoutes adds the routes of this file below the path of a room. bind says whose rooms
// a handler works with.
func moderationRoutes(r gin.IRoutes, path string, bind func(func(*roomAPI, *gin.Context)) gin.HandlerFunc) {
	r.PATCH(path+"/peer/:id", bind((*roomAPI).changePeer))
	r.PATCH(path+"/peer/:id/track/:track_id", bind(moderate(muteAction)))
	r.POST(path+"/peer/:id/message", bind(moderate(messageAction)))
	r.POST(path+"/message", bind(moderate(messageAction)))
}

// moderate is the handler that carries out what parse makes of a request. The text of its error
// is the answer's.
func moderate(parse func(*gin.Context, params) (room.Action, error)) func(*roomAPI, *gin.Context) {
	return func(a *roomAPI, c *gin.Context) {
		action, err := parse(c, paramsOf(c.Request))
		if err != nil {
			writeError(c.Writer, http.StatusBadRequest, err.Error())
			return
		}
		a.apply(c, action)
	}
}

// apply carries actions out until one fails, and responds.
func (a *roomAPI) apply(c *gin.Context, actions ...room.Action) {
	id, peer := room.ID(c.Param("room_id")), c.Param("id")
	var err error
	for i := 0; i < len(actions) && err == nil; i++ {
		err = a.Rooms.Moderate(c.Request.Context(), id, actions[i])
	}
	operations.NoteCause(c.Request.Context(), err)
	switch {
	case err == nil:
		noContent(c)
	case errors.Is(err, room.ErrTrackNotFound):
		adviseOn(c.Writer, err)
		writeError(c.Writer, roomerr.Status(room.ErrTrackNotFound), fmt.Sprintf("Peer %s has no track %s", peer, c.Param("track_id")))
	case errors.Is(err, room.ErrPeerNotConnected):
		adviseOn(c.Writer, err)
		writeError(c.Writer, roomerr.Status(room.ErrPeerNotConnected), fmt.Sprintf("Peer %s is not connected", peer))
	default:
		a.peerFailed(c, id, peer, err)
	}
}

// missing names the usual cause, too: curl sends JSON as a form unless it is told otherwise.
func missing(example string) error {
	return fmt.Errorf("Expected a body such as %s, with content-type: application/json", example)
}

func permissionsAction(c *gin.Context, p params) (room.Action, error) {
	permissions, err := readPermissions(p)
	if err == nil && !permissions.IsSet() {
		err = missing(`{"permissions": {"publishAudio": false}}`)
	}
	return room.SetPermissions{Peer: c.Param("id"), Permissions: permissions}, err
}

// readPermissions takes them from beside or among a peer's options.
func readPermissions(p params) (room.Permissions, error) {
	permissions, err := room.ReadPermissions(peerField(p, "permissions"))
	return permissions, explainInput(err)
}

func muteAction(c *gin.Context, p params) (room.Action, error) {
	given, _ := p.get("muted")
	if given == nil {
		return nil, missing(`{"muted": true}`)
	}
	muted, ok := room.ReadBoolean(given)
	if !ok {
		return nil, fmt.Errorf("Expected muted to be true or false, got: %s", inspect(given))
	}
	return room.MuteTrack{Peer: c.Param("id"), Track: c.Param("track_id"), Muted: muted}, nil
}

func messageAction(c *gin.Context, p params) (room.Action, error) {
	given, ok := p.get("message")
	if !ok {
		return nil, missing(`{"message": "Hello"}`)
	}
	text, err := jsonvalue.Encode(given)
	if err != nil {
		return nil, err
	}
	if len(text) > room.MaxMessage {
		return nil, fmt.Errorf("Expected a message of at most %d bytes as JSON, got %d", room.MaxMessage, len(text))
	}
	return room.SendMessage{Peer: c.Param("id"), Message: text}, nil
}
