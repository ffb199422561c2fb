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
	if !v.until.IsZero() {
		age = max(0, min(age, time.Until(v.until)))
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
func (a *api) streams(id string) bool { return a.Streams != nil && a.Streams.Live(id) }

func liveStream(id room.ID) resource {
	return resource{folder: []string{"hls", string(id)}, stream: true}
}

// signStream is POST /hls/:room_id/url. The room need not have a stream yet.
func (a *api) signStream(c *gin.Context) {
	id := room.ID(c.Param("room_id"))
	until, ok := urlExpiry(c)
	if !ok {
		return
	}
	if _, err := a.Rooms.Get(c.Request.Context(), id); err != nil {
		a.roomFailed(c, id, err)
		return
	}
	a.writeSignedURL(c, a.peerAddress(id), liveStream(id), indexPlaylist, until)
}

// hlsFile is GET /hls/:room_id/:filename, and its signed form. The files of another node's
// room are redirected to.
func (a *api) hlsFile(c *gin.Context) {
	id, name := room.ID(c.Param("room_id")), c.Param("filename")
	v, ok := a.admit(c, liveStream(id))
	if !ok {
		return
	}
	switch {
	case !isPlainFilename(name):
		writeError(c.Writer, http.StatusBadRequest, "Invalid filename, got "+name)
	case !isStreamFile(name):
		fileNotFound(c)
	case a.streams(string(id)):
		a.streamFile(c, v, string(id), name)
	case a.RoomElsewhere == nil:
		fileNotFound(c)
	default:
		a.hlsElsewhere(c, v, id, name)
	}
}

func (a *api) streamFile(c *gin.Context, v viewer, id, name string) {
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
		c.Header("Cache-Control", segmentCaching(v))
	}
	serveContent(c, name, file.ModTime(), file)
}

func (a *api) hlsElsewhere(c *gin.Context, v viewer, id room.ID, name string) {
	address, elsewhere, err := a.RoomElsewhere(c.Request.Context(), id)
	switch {
	case err != nil:
		a.roomFailed(c, id, err)
	case !elsewhere:
		fileNotFound(c)
	case v.byToken && a.Tokens != nil: // most clients drop the token when they follow a redirect
		to := access.PublicScheme(c.Request) + "://" + address + a.signedPath(liveStream(id), name, time.Now().Add(defaultURLValidity))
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
