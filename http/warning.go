package httpapi

import (
	"log/slog"
	"strconv"

	"github.com/gin-gonic/gin"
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
