package httpapi

import (
	"errors"
	"fmt"

	"github.com/gin-gonic/gin"

	"github.com/fjord-media/fjord/internal/rules/roomerr"
	"github.com/fjord-media/fjord/room"
)

// retain makes a room persistent before an invitation or a stream key for it is handed out. The room
// of an earlier release or of Fishjam still gets one, which ends with that node.
func (a *api) retain(c *gin.Context, id room.ID, action room.Retain) error {
	err := room.Moderate(c.Request.Context(), a.Peers, id, action)
	if errors.Is(err, room.ErrNoModeration) {
		return nil
	}
	return err
}

// refuseNotStored responds to a room.ErrNotStored, and reports whether err is one.
func refuseNotStored(c *gin.Context, id room.ID, err error) bool {
	if !errors.Is(err, room.ErrNotStored) {
		return false
	}
	text := fmt.Sprintf("Cannot store the change of room %s%s; retry the request", id, reasonIn(err, room.ErrNotStored))
	writeError(c.Writer, roomerr.Status(room.ErrNotStored), text)
	return true
}
