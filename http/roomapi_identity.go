package httpapi

import (
	"context"
	"fmt"
	"net/http"

	"github.com/gin-gonic/gin"

	"github.com/fjord-media/fjord/internal/wire/operations"
	"github.com/fjord-media/fjord/room"
)

// peerField takes a field from beside or among a peer's options.
func peerField(p params, name string) any {
	given, _ := p.get(name)
	if options, ok := p.body["options"].(map[string]any); ok && given == nil {
		given = options[name]
	}
	return given
}

// changePeer is PATCH /room/:room_id/peer/:id. It validates all of the request before it changes anything.
func (a *api) changePeer(c *gin.Context) {
	p := paramsOf(c.Request)
	identity, err := room.ReadIdentityChange(c.Param("id"), peerField(p, "identity"), peerField(p, "attributes"))
	if err != nil {
		refuseIdentity(c, err)
		return
	}
	var actions []room.Action
	if identity.Subject != "" || identity.Attributes != nil {
		actions = append(actions, identity)
	}
	promote, err := promotion(c.Param("id"), peerField(p, "hidden"))
	if err != nil {
		writeError(c.Writer, http.StatusBadRequest, err.Error())
		return
	}
	actions = append(actions, promote...)
	if len(actions) == 0 || peerField(p, "permissions") != nil {
		permissions, err := permissionsAction(c, p)
		if err != nil {
			writeError(c.Writer, http.StatusBadRequest, err.Error())
			return
		}
		actions = append(actions, permissions)
	}
	a.apply(c, actions...)
}

func refuseIdentity(c *gin.Context, err error) {
	operations.NoteCause(c.Request.Context(), err)
	if !refuseTooLarge(c, err) {
		writeError(c.Writer, http.StatusBadRequest, explainInput(err).Error())
	}
}

func tooOldForIdentities(id room.ID) string {
	return fmt.Sprintf("The node that holds room %s is too old for identities and join tokens", id)
}

func (a *api) nodeOf(ctx context.Context, id room.ID) (name, address string, found bool) {
	if _, onNamedNode := a.Rooms.(remoteRooms); a.NodeOfRoom == nil || onNamedNode {
		return "", "", false
	}
	return a.NodeOfRoom(ctx, id)
}

// writeRoomError is writeError that names the other node which has the room. Without request
// routing, a node would otherwise say both that a room exists and that it does not.
func (a *api) writeRoomError(c *gin.Context, status int, text string, id room.ID) {
	if a.tokenFault(c.Request) == "" { // other clients may not make the node search the cluster
		if name, address, found := a.nodeOf(c.Request.Context(), id); found {
			c.Header("Fjord-Room-Address", address)
			writeJSON(c.Writer, status, map[string]string{"errors": text, "fishjam_address": address, "node": name})
			return
		}
	}
	writeError(c.Writer, status, text)
}
