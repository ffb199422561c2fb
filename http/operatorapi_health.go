package httpapi

import (
	"errors"
	"net/http"
	"time"

	"github.com/gin-gonic/gin"

	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/wire/overview"
)

// alone is the Distribution of a node that is in no cluster.
type alone struct{}

func (alone) Enabled() bool       { return false }
func (alone) Up() bool            { return false }
func (alone) NodesInCluster() int { return 0 }

// startClock returns a function that says how many whole seconds have passed.
func startClock() func() int64 {
	start := time.Now()
	return func() int64 { return int64(time.Since(start) / time.Second) }
}

type healthJSON struct {
	Distribution distributionJSON `json:"distribution"`
	GitCommit    string           `json:"gitCommit"`
	Status       string           `json:"status"`
	Uptime       int64            `json:"uptime"`
	Version      string           `json:"version"`
}

type distributionJSON struct {
	Enabled        bool   `json:"enabled"`
	NodeStatus     string `json:"nodeStatus"`
	NodesInCluster int    `json:"nodesInCluster"`
}

// health is GET /health: always 200 for whoever has the token.
func (a *operatorAPI) health(c *gin.Context) {
	d := a.Distribution
	status := "DOWN"
	if d.Up() {
		status = "UP"
	}
	writeJSON(c.Writer, http.StatusOK, data{healthJSON{
		Distribution: distributionJSON{d.Enabled(), status, d.NodesInCluster()},
		GitCommit:    a.GitCommit,
		Status:       "UP",
		Uptime:       a.uptime(),
		Version:      a.Version,
	}})
}

// livez is GET /livez: this process answers. It depends on nothing else.
//
// With ?balancer it is a check for HAProxy, which has no other way to keep the websockets of a
// draining node and close those of a failed one.
//
// With ?instance it names this process, so that fjord check can recognize its server at a public URL without a secret.
func (a *operatorAPI) livez(c *gin.Context) {
	query := c.Request.URL.Query()
	if query.Has("instance") {
		c.Header(overview.InstanceHeader, a.Instance)
	}

	switch {
	case !query.Has("balancer") || a.Ready == nil:
		c.String(http.StatusOK, "ok")
	case errors.Is(a.Ready(), room.ErrDraining):
		c.String(http.StatusNotFound, "draining")
	default:
		a.readyz(c)
	}
}

// readyz is GET /readyz: 503 with the reason while the node takes no work.
func (a *operatorAPI) readyz(c *gin.Context) {
	if a.Ready == nil {
		c.String(http.StatusOK, "ok")
		return
	}
	if err := a.Ready(); err != nil {
		c.String(http.StatusServiceUnavailable, "not ready: %s", err)
		return
	}
	c.String(http.StatusOK, "ok")
}
