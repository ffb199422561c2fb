package httpapi

import (
	"net/http"
	"strings"

	"github.com/gin-gonic/gin"
)

// unknownPath gives browsers a page with a next step, and other clients Fishjam's 404.
func (a *api) unknownPath() gin.HandlerFunc {
	unknown, damaged := a.pageFile(page{"unknown.html", htmlType, pagePolicy}), a.pageFile(page{"damaged.html", htmlType, pagePolicy})
	return func(c *gin.Context) {
		switch {
		case c.Request.Method != http.MethodGet:
			notFound(c)
		case strings.HasPrefix(c.Request.URL.Path, "/call"): // mail programs and messengers escape an invitation's # or drop it
			a.pageOrNotFound(c, http.StatusNotFound, damaged)
		default:
			a.pageOrNotFound(c, http.StatusNotFound, unknown)
		}
	}
}
