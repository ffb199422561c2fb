package httpapi

import (
	"errors"

	"github.com/gin-gonic/gin"

	"github.com/fjord-media/fjord/internal/room"
)

// retain makes a room persistent before an invitation or a stream key for it is handed out. A room
// on Fishjam still gets one, which ends with that node.
func (a *roomAPI) retain(c *gin.Context, id room.ID, action room.Retain) error {
	err := a.Rooms.Moderate(c.Request.Context(), id, action)
	if errors.Is(err, room.ErrNoModeration) {
		return nil
	}
	return err
}
