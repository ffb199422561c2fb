package httpapi

import (
	"net/http"
	"time"

	"github.com/gin-gonic/gin"

	"github.com/fjord-media/fjord/internal/services/archive"
	"github.com/fjord-media/fjord/internal/state/nodes"
)

// storedStreamPath has a route of its own, because a node that ignored a parameter would open or delete every stream of the room.
const storedStreamPath = "/stored-stream/:room_id/:stream_id"

// maxNamedStreams bounds the streams that a refusal lists.
const maxNamedStreams = 50

type (
	storedStreamsJSON struct {
		Total          int               `json:"total"`
		Streams        []sizedStreamJSON `json:"streams"`
		MissingNodes   []nodes.Missing   `json:"missingNodes"`
		OwnStreamsOnly bool              `json:"ownStreamsOnly,omitzero"`
	}
	storedStreamJSON struct {
		ID         string    `json:"id,omitempty"`
		Node       string    `json:"node"`
		RoomID     string    `json:"roomId"`
		Path       string    `json:"path"`
		StartedAt  time.Time `json:"startedAt,omitzero"`
		EndedAt    time.Time `json:"endedAt"`
		DurationMs int64     `json:"durationMs,omitempty"`
	}
	sizedStreamJSON struct {
		storedStreamJSON
		Size int64 `json:"size"`
	}
)

func describeStream(s archive.Stream) storedStreamJSON {
	named := storedStream(s.Room)
	if s.ID != "" {
		named.folder = []string{"stored-stream", s.Room, s.ID}
	}
	return storedStreamJSON{s.ID, s.Node, s.Room, named.path(), s.Started.UTC(), s.Ended.UTC(), s.Duration.Milliseconds()}
}

// listStoredStreams is GET /stored-stream. Fishjam's GET /recording has only the ids of the rooms.
func (a *fileAPI) listStoredStreams(c *gin.Context) {
	offset, limit, err := pageOf(c)
	if err != nil {
		writeError(c.Writer, http.StatusBadRequest, err.Error())
		return
	}

	page := a.Archive.ListStreams(c.Request.Context(), c.Query("search"), offset, limit)
	list := storedStreamsJSON{page.Total, []sizedStreamJSON{}, describeMissing(page.Missing), page.OwnOnly}
	for _, s := range page.Streams {
		list.Streams = append(list.Streams, sizedStreamJSON{describeStream(s), s.Size})
	}
	writeJSON(c.Writer, http.StatusOK, data{list})
}

// signStoredStream is POST /stored-stream/:room_id/:stream_id/url. The URL is one of the room's recording, which every node serves.
func (a *fileAPI) signStoredStream(c *gin.Context) {
	until, ok := urlExpiry(c)
	if !ok {
		return
	}

	id := c.Param("room_id")
	found, err := a.Archive.FindStream(c.Request.Context(), id, c.Param("stream_id"))
	if err != nil {
		a.archiveFailed(c, err, storedStreamNotFound)
		return
	}
	a.urls.writeSignedURL(c, found.Address, storedStream(id).within(found.Scope), indexPlaylist, until)
}

// deleteStoredStream is DELETE /stored-stream/:room_id/:stream_id.
func (a *fileAPI) deleteStoredStream(c *gin.Context) {
	force, ok := forced(c)
	if !ok {
		return
	}

	if err := a.Archive.DeleteStreamByID(c.Request.Context(), c.Param("room_id"), c.Param("stream_id"), force); err != nil {
		a.archiveFailed(c, err, storedStreamNotFound)
		return
	}
	noContent(c)
}

func storedStreamNotFound(c *gin.Context) {
	advise(c.Writer, "use a stream's 'path' from GET /stored-stream")
	writeError(c.Writer, http.StatusNotFound, "Stored stream not found")
}

// refuseSeveralRooms lists the newest streams, so that the backend can choose.
func refuseSeveralRooms(c *gin.Context, e *archive.SeveralRoomsError) {
	var streams []storedStreamJSON
	for _, s := range e.Streams[:min(len(e.Streams), maxNamedStreams)] {
		streams = append(streams, describeStream(s))
	}

	text := "Not signed: " + e.Error() + `. Sign one with POST /stored-stream/{room_id}/{stream_id}/url, or send {"all":true}`
	writeJSON(c.Writer, http.StatusConflict, map[string]any{"errors": text, "streams": streams})
}
