package httpapi

import (
	"errors"
	"log/slog"
	"net/http"
	"strconv"

	"github.com/gin-gonic/gin"

	"github.com/fjord-media/fjord/internal/rules/roomerr"
	"github.com/fjord-media/fjord/room"
)

// warn reports a problem with a request in a Warning header (RFC 7234 §5.5) and in the log.
// It does not use the body, which stays Fishjam's. The caller bounds the length of text.
func (a *api) warn(c *gin.Context, text string) {
	h := c.Writer.Header()
	h.Add("Warning", "299 - "+strconv.QuoteToASCII(text))
	h.Set("Access-Control-Expose-Headers", "Warning")
	route := c.Request.Method + " " + c.FullPath()
	a.warnings.Log(slog.LevelWarn, route+" "+text, route+": "+text, "request_id", h.Get("X-Request-Id"))
}

// refuseBody responds with Fishjam's text for a wrong body, and gives the cause as a warning.
func (a *api) refuseBody(c *gin.Context, cause string) {
	a.warn(c, cause)
	writeError(c.Writer, http.StatusBadRequest, invalidBody)
}

// refuseTooLarge responds to a room.ErrTooLarge, and reports whether err is one.
func refuseTooLarge(c *gin.Context, err error) bool {
	if !errors.Is(err, room.ErrTooLarge) {
		return false
	}
	writeError(c.Writer, roomerr.Status(room.ErrTooLarge), "Input too large"+reasonIn(err, room.ErrTooLarge))
	return true
}
