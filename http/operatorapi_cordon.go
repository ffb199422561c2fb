package httpapi

import (
	"context"
	"errors"
	"net/http"

	"github.com/gin-gonic/gin"
)

// CordonError is a request about a cordon that the cluster refuses.
type CordonError struct {
	UnknownNode bool // else the state of the cluster forbids it
	Text        string
}

func (e *CordonError) Error() string { return e.Text }

// CordonStatus is the response of the routes at /cluster/nodes/{node}/cordon.
type CordonStatus struct {
	Node      string `json:"node"`
	Cordoned  bool   `json:"cordoned"`
	Connected bool   `json:"connected"`
	Rooms     *int   `json:"rooms"` // nil: not known
	// IgnoredBy are the nodes that will place rooms there despite the cordon.
	IgnoredBy []string `json:"ignoredBy"`
	// Unconfirmed are the nodes that get the decision only when they respond or reconnect.
	Unconfirmed []string `json:"unconfirmed"`
	// Warnings explain both lists, and a failure to store the decision.
	Warnings []string `json:"warnings"`
}

func (a *operatorAPI) cordonRoutes(auth gin.IRoutes) {
	const path = "/cluster/nodes/:node/cordon"
	auth.GET(path, a.cordonHandler(a.Cluster.CordonStatus))
	auth.POST(path, a.cordonHandler(a.Cluster.Cordon))
	auth.DELETE(path, a.cordonHandler(a.Cluster.Uncordon))
}

func (a *operatorAPI) cordonHandler(do func(context.Context, string) (CordonStatus, error)) gin.HandlerFunc {
	return func(c *gin.Context) {
		status, err := do(c.Request.Context(), c.Param("node"))
		var refused *CordonError
		switch {
		case err == nil:
			writeJSON(c.Writer, http.StatusOK, data{status})
		case !errors.As(err, &refused):
			a.errors.internalError(c, err)
		case refused.UnknownNode:
			writeError(c.Writer, http.StatusNotFound, refused.Text)
		default:
			writeError(c.Writer, http.StatusConflict, refused.Text)
		}
	}
}
