package httpapi

import (
	"context"
	"encoding/json"
	"net/http"
	"strings"
	"time"

	"github.com/gin-gonic/gin"

	"github.com/fjord-media/fjord/internal/events/eventcluster"
	"github.com/fjord-media/fjord/internal/events/notification"
	"github.com/fjord-media/fjord/internal/state/nodes"
)

const usualEventPage = 100

// Events is the event log of all nodes.
type Events interface {
	Read(ctx context.Context, after eventcluster.Cursor, room string, limit int) eventcluster.Page
	End(ctx context.Context) eventcluster.Page
}

type eventPage struct {
	Events       []json.RawMessage `json:"events"`
	Cursor       string            `json:"cursor"`
	More         bool              `json:"more"`
	MissingNodes []nodes.Missing   `json:"missingNodes"`
	EvictedUntil *time.Time        `json:"evictedUntil"`
}

// listEvents is GET /events.
func (a *operatorAPI) listEvents(c *gin.Context) {
	id, ok := roomFilter(c, "room", "roomId")
	if !ok {
		return
	}

	limit, err := wholeNumber(c, "limit", usualEventPage, 1, eventcluster.MaxPage)
	if err != nil {
		writeError(c.Writer, http.StatusBadRequest, err.Error())
		return
	}
	given := strings.TrimSpace(c.Query("after"))
	if given == "now" {
		a.writeEvents(c, a.Events.End(c.Request.Context()))
		return
	}
	after, err := eventcluster.ParseCursor(given)
	if err != nil {
		writeError(c.Writer, http.StatusBadRequest, "Expected after to be the whole cursor of an earlier response, got: "+inspect(c.Query("after")))
		return
	}
	a.writeEvents(c, a.Events.Read(c.Request.Context(), after, id, limit))
}

func (a *operatorAPI) writeEvents(c *gin.Context, page eventcluster.Page) {
	response := eventPage{[]json.RawMessage{}, page.Next.String(), page.More, page.Missing, page.EvictedUntil}
	for _, r := range page.Records {
		body, _ := notification.JSON(r) // an unknown type has a body too
		response.Events = append(response.Events, body)
	}
	writeJSON(c.Writer, http.StatusOK, data{response})
}

func (a *operatorAPI) eventRoutes(auth gin.IRoutes) {
	if a.Events != nil {
		auth.GET("/events", a.listEvents)
	}
}
