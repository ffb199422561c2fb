package diagnostics

import (
	"context"
	"slices"
	"time"

	"github.com/fjord-media/fjord/cluster"
	httpapi "github.com/fjord-media/fjord/http"
)

// Cluster describes this node and those that it knows.
func (s *Reporter) Cluster(ctx context.Context, ask bool) httpapi.ClusterReport {
	usage, refuses := s.in.Cluster().Usage()
	r := httpapi.ClusterReport{
		Release: s.in.Version, Draining: s.in.Rooms.Draining(), Refusing: refuses, Members: 1,
		Usage:         httpapi.UsageJSON{ForwardedTracks: usage.ForwardedTracks, Rooms: usage.Rooms},
		ExpectedNodes: s.in.Config.Dist.ExpectedNodes, Warnings: s.warnings(), Nodes: []httpapi.ClusterNode{}, Trunks: s.trunks(),
		Cordons: s.in.Cluster().Cordoned(), Paths: s.paths.measure(&s.in), UnknownVariables: s.in.Config.UnknownVariables(),
	}
	if s.in.Node != nil {
		r.Node = s.in.Node.Name()
	}
	if r.Draining {
		r.Usage.Rooms, r.Peers = s.in.Cluster().Remaining(ctx)
		r.WaitsFor = s.in.Cluster().WaitsFor(ctx)
	} else {
		r.Peers = s.in.Cluster().PeerCount()
	}
	if err := s.in.Ready(); err != nil {
		r.NotReady = err.Error()
	}
	for _, n := range s.in.Cluster().Report(ctx, ask) {
		if n.Server || n.Fjord {
			r.Members++
		}
		j := nodeJSON(n)
		j.Cordoned = slices.Contains(r.Cordons, j.Node)
		r.Nodes = append(r.Nodes, j)
	}
	return r
}

// warnings name the public secrets that the node accepts.
func (s *Reporter) warnings() []string {
	list := []string{}
	for _, p := range PublicSecrets(s.in.Config) {
		list = append(list, p.Text)
	}
	return list
}

func nodeJSON(n cluster.NodeReport) httpapi.ClusterNode {
	j := httpapi.ClusterNode{
		Node: n.PeerStatus.Node, State: n.State.String(), Since: timeOf(n.Since), Kind: kindOf(n), Release: n.Version,
		Address: n.Address, Wanted: n.Wanted, Missing: n.Missing, Gone: n.Delisted && n.State != cluster.Up, Left: n.Left, Hidden: n.Hidden, Dialled: n.Dialled, LeftOut: n.LeftOut,
		Refusing: n.Refusing, Attempts: n.Attempts, NextRetry: timeOf(n.Next),
	}
	if n.Usage != nil {
		j.Usage = &httpapi.UsageJSON{ForwardedTracks: n.Usage.ForwardedTracks, Rooms: n.Usage.Rooms}
	}
	if n.State != cluster.Up && n.Reason.Err != nil {
		j.Reason, j.Detail = n.Reason.Kind, n.Reason.Err.Error()
	}
	return j
}

// kindOf is what a node is, as far as that is known.
func kindOf(n cluster.NodeReport) string {
	switch {
	case n.Fjord:
		return "fjord"
	case n.Server:
		return n.Dialect
	case n.HiddenServer != "":
		return n.HiddenServer
	case n.State == cluster.Up && (n.Hidden || n.NoServer):
		return "other"
	}
	return "unknown"
}

func timeOf(t time.Time) *time.Time {
	if t.IsZero() {
		return nil
	}
	t = t.UTC()
	return &t
}
