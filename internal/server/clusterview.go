package server

import (
	"errors"

	"github.com/fjord-media/fjord/cluster"
	httpapi "github.com/fjord-media/fjord/http"
	"github.com/fjord-media/fjord/internal/server/diagnostics"
	"github.com/fjord-media/fjord/internal/server/drain"
)

// clusterView adds to the reports of GET /cluster the requests that change this node.
type clusterView struct {
	*diagnostics.Reporter
	*drain.Service
	cluster *cluster.Cluster
}

// CanMoveCalls implements httpapi.ClusterView.
func (v clusterView) CanMoveCalls() bool {
	_, spans := v.cluster.Spanning()
	return spans
}

// MoveCalls implements httpapi.ClusterView.
func (v clusterView) MoveCalls() { v.cluster.BeginMoves() }

// Forget dismisses a lost node.
func (v clusterView) Forget(name string) error {
	err := v.cluster.Forget(name)
	switch {
	case errors.Is(err, cluster.ErrUnknownNode):
		return httpapi.ErrUnknownNode
	case errors.Is(err, cluster.ErrLinkedNode):
		return httpapi.ErrLinkedNode
	}
	return err
}
