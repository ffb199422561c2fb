package httpapi

import (
	"net/http"
	"time"

	"github.com/gin-gonic/gin"

	"github.com/fjord-media/fjord/internal/state/nodes"
)

type (
	storedStreamsJSON struct {
		Total        int                `json:"total"`
		Streams      []storedStreamJSON `json:"streams"`
		MissingNodes []nodes.Missing    `json:"missingNodes"`
	}
	storedStreamJSON struct {
		Node    string    `json:"node"`
		RoomID  string    `json:"roomId"`
		Path    string    `json:"path"`
		EndedAt time.Time `json:"endedAt"`
		Size    int64     `json:"size"`
	}
)

// listStoredStreams is GET /stored-stream. Fishjam's GET /recording has only the ids.
func (a *fileAPI) listStoredStreams(c *gin.Context) {
	offset, limit, err := pageOf(c)
	if err != nil {
		writeError(c.Writer, http.StatusBadRequest, err.Error())
		return
	}

	page := a.Archive.ListStreams(c.Request.Context(), c.Query("search"), offset, limit)
	list := storedStreamsJSON{page.Total, []storedStreamJSON{}, describeMissing(page.Missing)}
	for _, s := range page.Streams {
		list.Streams = append(list.Streams, storedStreamJSON{s.Node, s.Room, storedStream(s.Room).path(), s.Ended.UTC(), s.Size})
	}
	writeJSON(c.Writer, http.StatusOK, data{list})
}
