package httpapi

import (
	"context"
	"net/http"

	"github.com/gin-gonic/gin"

	"github.com/fjord-media/fjord/internal/wire/overview"
)

// Overviewer makes what GET /cluster/view shows.
type Overviewer interface {
	// Overview asks all nodes what they know, which takes up to two seconds.
	Overview(ctx context.Context) overview.View
}

// showOverview is GET /cluster/view.
func (a *operatorAPI) showOverview(c *gin.Context) {
	writeJSON(c.Writer, http.StatusOK, data{a.Overview.Overview(c.Request.Context())})
}

// overviewRoutes adds what this file serves.
func (a *operatorAPI) overviewRoutes(auth gin.IRoutes) {
	if a.Overview != nil {
		auth.GET("/cluster/view", a.showOverview)
	}
}
