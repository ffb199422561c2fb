package httpapi

import (
	"fmt"
	"net/http"

	"github.com/gin-gonic/gin"

	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/wire/operations"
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
func (a *roomAPI) changePeer(c *gin.Context) {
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

	if given := peerField(p, "exempt"); given != nil {
		var cfg room.PeerConfig
		if err := cfg.ReadExempt(given); err != nil {
			refuseIdentity(c, err)
			return
		}
		actions = append(actions, room.SetExempt{Peer: c.Param("id"), Exempt: cfg.Entry.Exempt})
	}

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

func noIdentitiesText(id room.ID) string {
	return fmt.Sprintf("The node that holds room %s runs Fishjam, which has no identities and join tokens", id)
}
