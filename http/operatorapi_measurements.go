package httpapi

import (
	"context"
	"fmt"
	"net/http"
	"time"

	"github.com/gin-gonic/gin"

	"github.com/fjord-media/fjord/internal/state/nodes"
	"github.com/fjord-media/fjord/internal/wire/history"
	"github.com/fjord-media/fjord/internal/wire/overview"
)

// Measurements are what all nodes have measured. Each method also names the nodes that have not contributed.
type Measurements interface {
	// History has the last half hour of each node, or what came after a time.
	History(ctx context.Context, after time.Time) ([]history.Report, []nodes.Missing)
	// Peers gives limit peers from offset on, those with the worst connection first, and
	// how many there are in all.
	Peers(ctx context.Context, offset, limit int) (overview.PeerList, []nodes.Missing)
}

type historyJSON struct {
	Step         int              `json:"step"` // seconds between two values
	Nodes        []history.Report `json:"nodes"`
	MissingNodes []nodes.Missing  `json:"missingNodes"`
}

type peerPageJSON struct {
	overview.PeerList
	MissingNodes []nodes.Missing `json:"missingNodes"`
}

// showHistory is GET /cluster/history.
func (a *operatorAPI) showHistory(c *gin.Context) {
	var after time.Time
	if text := c.Query("after"); text != "" {
		var err error
		if after, err = time.Parse(time.RFC3339, text); err != nil {
			writeError(c.Writer, http.StatusBadRequest, fmt.Sprintf("Expected after to be a time such as 2026-01-31T12:00:00Z, got: %s", inspect(text)))
			return
		}
	}
	reports, missing := a.Measurements.History(c.Request.Context(), after)
	writeJSON(c.Writer, http.StatusOK, data{historyJSON{int(history.Step / time.Second), reports, missing}})
}

// showPeerPage is GET /cluster/peers.
func (a *operatorAPI) showPeerPage(c *gin.Context) {
	offset, limit, err := pageOf(c)
	if err != nil {
		writeError(c.Writer, http.StatusBadRequest, err.Error())
		return
	}
	page, missing := a.Measurements.Peers(c.Request.Context(), offset, limit)
	writeJSON(c.Writer, http.StatusOK, data{peerPageJSON{page, missing}})
}

// measurementRoutes adds what this file serves.
func (a *operatorAPI) measurementRoutes(auth gin.IRoutes) {
	if a.Measurements != nil {
		auth.GET("/cluster/history", a.showHistory)
		auth.GET("/cluster/peers", a.showPeerPage)
	}
}
