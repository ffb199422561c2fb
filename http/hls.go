package httpapi

import (
	"context"
	"io"
	"net/http"
	"net/url"
	"path/filepath"
	"strings"
	"time"

	"github.com/gin-gonic/gin"

	"github.com/fjord-media/fjord/http/internal/access"
	"github.com/fjord-media/fjord/room"
)

// Streams are the HLS streams of this node's rooms.
type Streams interface {
	// Live reports whether a room is streamed now.
	Live(room string) bool
	// Open finds a file of a room's stream, or waits for it if it is about to come. nil: the
	// status of HTTP says why not (400, 404 or 503).
	Open(ctx context.Context, room, name string, query url.Values) (StreamFile, int)
}

// StreamFile is a file of a stream.
type StreamFile interface {
	io.ReadSeekCloser
	ModTime() time.Time
}

// keepSegments is for caches in front of the server. The numbers of segments do not begin
// anew for longer than that.
const keepSegments = "public, max-age=60"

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
func (a *api) streams(id string) bool { return a.Streams != nil && a.Streams.Live(id) }

// hlsFile is GET /hls/:room_id/:filename, for anybody. The files of another node's room are
// redirected to.
func (a *api) hlsFile(c *gin.Context) {
	id, name := room.ID(c.Param("room_id")), c.Param("filename")
	switch {
	case !isPlainFilename(name):
		writeError(c.Writer, http.StatusBadRequest, "Invalid filename, got "+name)
	case !isStreamFile(name):
		fileNotFound(c)
	case a.streams(string(id)):
		a.streamFile(c, string(id), name)
	case a.RoomElsewhere == nil:
		fileNotFound(c)
	default:
		a.hlsElsewhere(c, id)
	}
}

func (a *api) streamFile(c *gin.Context, id, name string) {
	file, status := a.Streams.Open(c.Request.Context(), id, name, c.Request.URL.Query())
	switch {
	case file != nil:
	case status == http.StatusBadRequest:
		writeError(c.Writer, status, "Invalid _HLS_msn or _HLS_part: not about to come")
		return
	case status == http.StatusServiceUnavailable:
		c.Header("Retry-After", "1")
		writeError(c.Writer, status, "The stream has nothing new")
		return
	default:
		fileNotFound(c)
		return
	}
	defer file.Close()
	if filepath.Ext(name) != ".m3u8" {
		c.Header("Cache-Control", keepSegments)
	}
	serveContent(c, name, file.ModTime(), file)
}

func (a *api) hlsElsewhere(c *gin.Context, id room.ID) {
	address, elsewhere, err := a.RoomElsewhere(c.Request.Context(), id)
	switch {
	case err != nil:
		a.roomFailed(c, id, err)
	case !elsewhere:
		fileNotFound(c)
	default:
		c.Redirect(http.StatusMovedPermanently, elsewhereURL(c.Request, address))
	}
}

// elsewhereURL is a request's URL at another node, with its query string: the
// original loses that, and blocking playlist requests with it. Its status is
// the original's 301, which caches do not keep since all answers say max-age=0.
func elsewhereURL(r *http.Request, address string) string {
	return access.PublicScheme(r) + "://" + address + r.URL.RequestURI()
}

// serveContent answers with a file, or the range of it that is asked for.
func serveContent(c *gin.Context, name string, changed time.Time, content io.ReadSeeker) {
	c.Writer.Header()["Content-Type"] = nil // none, and none guessed
	if filepath.Ext(name) == ".m3u8" {
		c.Header("Content-Type", "application/vnd.apple.mpegurl")
	}
	http.ServeContent(c.Writer, c.Request, name, changed, content)
}
