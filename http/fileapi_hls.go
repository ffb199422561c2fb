package httpapi

import (
	"context"
	"io"
	"net/http"
	"net/url"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"github.com/gin-gonic/gin"

	"github.com/fjord-media/fjord/http/internal/access"
	"github.com/fjord-media/fjord/internal/room"
)

// Streams are the HLS streams of this node's rooms. A life restricts a call to one of the rooms that have
// had an id (see room.Service.Life), and 0 stands for all of them.
type Streams interface {
	// Live reports whether a room is streamed now.
	Live(room string, life int64) bool
	// Open finds a file of a room's stream, or waits for it if it is about to come. nil: the
	// status of HTTP says why not (400, 404 or 503).
	Open(ctx context.Context, room string, life int64, name string, query url.Values) (StreamFile, int)
	// OpenStored and OpenAnywhere also serve the streams of other nodes. The status 0 declines a request.
	OpenStored(ctx context.Context, room string, life int64, name string) (StreamFile, int)
	OpenAnywhere(ctx context.Context, room string, life int64, name string, query url.Values) (StreamFile, int)
}

// PastStreams is what viewers get of a room's earlier streams.
type PastStreams interface {
	// Serves reports whether Streams.Open serves a room, also after its stream has ended.
	Serves(room string, life int64) bool
	// Locate finds another node that serves a room's stream, preferably a live one. The address
	// is "" if there is none.
	Locate(ctx context.Context, room string, life int64) (address string, live bool)
	// Appends reports whether a stream is being added to the recording of a room.
	Appends(room string) bool
	// OpenEarlier returns a file of that recording as it was before, or nil.
	OpenEarlier(room, name string) StreamFile
}

// StreamFile is a file of a stream.
type StreamFile interface {
	io.ReadSeekCloser
	ModTime() time.Time
}

// keepSegments is how long caches in front of the server may keep a segment. Segment numbers
// are not reused for longer than that.
const keepSegments = time.Minute

// segmentCaching is the Cache-Control of a segment. A shared cache must not serve it to a
// client that this node would refuse.
func segmentCaching(v viewer) string {
	scope, age := "public", keepSegments
	if v.byToken {
		scope = "private"
	}
	if !v.Until.IsZero() {
		age = max(0, min(age, time.Until(v.Until)))
	}
	return scope + ", max-age=" + strconv.Itoa(int(age.Seconds()))
}

// isStreamFile reports whether a name is that of a playlist or of media, as Fjord and Fishjam
// write them. Viewers get nothing else: a stream's folder also holds the upload journal, with
// credentials, and files that are half written.
func isStreamFile(name string) bool {
	switch filepath.Ext(name) {
	case ".m3u8", ".m4s", ".mp4":
		return !strings.HasPrefix(name, ".")
	}
	return false
}

// streams reports whether a room is streamed now.
func (a *fileAPI) streams(id string, life int64) bool {
	return a.Streams != nil && a.Streams.Live(id, life)
}

// appends reports whether a stream is being added to the recording of a room.
func (a *fileAPI) appends(id string) bool {
	if a.PastStreams == nil {
		return a.streams(id, 0)
	}
	return a.PastStreams.Appends(id)
}

func liveStream(id room.ID) resource {
	return resource{folder: []string{"hls", string(id)}, stream: true}
}

// signStream is POST /hls/:room_id/url. The room need not have a stream yet.
func (a *fileAPI) signStream(c *gin.Context) {
	id := room.ID(c.Param("room_id"))
	until, ok := urlExpiry(c)
	if !ok {
		return
	}
	if _, err := a.Rooms.Get(room.WithAttendingPeers(c.Request.Context()), id); err != nil {
		a.errors.roomFailed(c, id, err)
		return
	}
	life, err := a.Rooms.Life(c.Request.Context(), id)
	if err != nil {
		a.errors.roomFailed(c, id, err)
		return
	}

	a.urls.writeSignedURL(c, a.addresses.peerAddress(id), liveStream(id).within(life), indexPlaylist, until)
}

// hlsFile is GET /hls/:room_id/:filename, and its signed form. It redirects to another node only
// for a stream that this node cannot relay.
func (a *fileAPI) hlsFile(c *gin.Context) {
	id, name := room.ID(c.Param("room_id")), c.Param("filename")
	v, ok := a.urls.admit(c, liveStream(id))
	if !ok {
		return
	}
	switch {
	case !isPlainFilename(name):
		writeError(c.Writer, http.StatusBadRequest, "Invalid filename, got "+name)
	case !isStreamFile(name):
		fileNotFound(c)
	case a.clusterFile(c, v, string(id), name):
	case a.streams(string(id), v.Scope):
		a.streamFile(c, v, string(id), name)
	case a.PastStreams != nil && a.PastStreams.Serves(string(id), v.Scope):
		a.endedStreamFile(c, v, id, name)
	case a.RoomElsewhere == nil:
		fileNotFound(c)
	default:
		a.hlsElsewhere(c, v, id, name)
	}
}

// clusterFile reports whether it has responded.
func (a *fileAPI) clusterFile(c *gin.Context, v viewer, id, name string) bool {
	if a.Streams == nil {
		return false
	}
	file, status := a.Streams.OpenAnywhere(c.Request.Context(), id, v.Scope, name, c.Request.URL.Query())
	if status != 0 {
		writeStreamFile(c, v, name, file, status)
	}
	return status != 0
}

func (a *fileAPI) streamFile(c *gin.Context, v viewer, id, name string) {
	file, status := a.Streams.Open(c.Request.Context(), id, v.Scope, name, c.Request.URL.Query())
	writeStreamFile(c, v, name, file, status)
}

func writeStreamFile(c *gin.Context, v viewer, name string, file StreamFile, status int) {
	switch {
	case file != nil:
	case status == http.StatusBadRequest:
		writeError(c.Writer, status, "Invalid _HLS_msn or _HLS_part: expected numbers near the end of the playlist, and _HLS_part only with _HLS_msn")
		return
	case status == http.StatusServiceUnavailable, status == http.StatusMisdirectedRequest:
		c.Header("Retry-After", "1")
		writeError(c.Writer, http.StatusServiceUnavailable, "The stream has nothing new")
		return
	default:
		fileNotFound(c)
		return
	}
	defer file.Close()
	if filepath.Ext(name) != ".m3u8" {
		c.Header("Cache-Control", segmentCaching(v))
	}
	serveContent(c, name, file.ModTime(), file)
}

// endedStreamFile lets viewers finish a stream that has ended here. New ones go to the room's live
// stream if another node has one, as after a handover.
func (a *fileAPI) endedStreamFile(c *gin.Context, v viewer, id room.ID, name string) {
	if name == indexPlaylist {
		if address, live := a.PastStreams.Locate(c.Request.Context(), string(id), v.Scope); live {
			a.redirectViewer(c, v, id, name, address)
			return
		}
	}
	a.streamFile(c, v, string(id), name)
}

func (a *fileAPI) hlsElsewhere(c *gin.Context, v viewer, id room.ID, name string) {
	address, elsewhere, err := a.RoomElsewhere(c.Request.Context(), id)
	if err == nil && !elsewhere && a.PastStreams != nil { // a stream outlasts its room
		address, _ = a.PastStreams.Locate(c.Request.Context(), string(id), v.Scope)
		elsewhere = address != ""
	}
	switch {
	case err != nil:
		a.errors.roomFailed(c, id, err)
	case !elsewhere:
		fileNotFound(c)
	default:
		a.redirectViewer(c, v, id, name, address)
	}
}

func (a *fileAPI) redirectViewer(c *gin.Context, v viewer, id room.ID, name, address string) {
	switch {
	case v.byToken && a.Tokens != nil: // most clients drop the token when they follow a redirect, and it opens every life
		to := access.PublicURL(c.Request, address) + a.urls.signedPath(a.urls.asOfNow(c, liveStream(id)), name, time.Now().Add(defaultURLValidity))
		if query := c.Request.URL.RawQuery; query != "" {
			to += "?" + query
		}
		c.Redirect(http.StatusTemporaryRedirect, to)
	default:
		c.Redirect(http.StatusMovedPermanently, elsewhereURL(c.Request, address))
	}
}

// elsewhereURL is a request's URL at another node, with its query string: the
// original loses that, and blocking playlist requests with it. Its status is
// the original's 301, which caches do not keep since all answers say max-age=0.
func elsewhereURL(r *http.Request, address string) string {
	return access.PublicURL(r, address) + r.URL.RequestURI()
}
