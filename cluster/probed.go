package cluster

import (
	"context"

	"github.com/fjord-media/fjord/cluster/internal/fishjam"
)

// reportTwins looks for rooms with client-given ids that run on both sides of a
// link that has just come up. compareTwins merges them.
func (r *Router) reportTwins(ctx context.Context, name string) {
	ids, err := r.client.CustomRooms(ctx, name)
	if err != nil {
		r.log.Debug("rooms with ids of clients are not known", "node", name, "error", err)
		return
	}
	for _, id := range ids {
		if r.local.Has(id) && !r.members.Replicates(name) {
			r.log.Error("room exists on two nodes, created during a network partition; the two merge, unless a node runs Fishjam or an older release",
				"room_id", id, "node", r.self, "other_node", name)
		}
	}
}

// probeObserver states what follows a probe, in its order.
type probeObserver struct{ *Router }

func (r probeObserver) FoundFjord(ctx context.Context, name string) { r.cordons.Fetch(ctx, name) }

func (r probeObserver) Probed(ctx context.Context, server fishjam.Remote, info fishjam.Info) {
	name := server.Node
	r.resending.Probed(ctx, name, server.Fjord)
	switch {
	case !server.Fjord:
		r.watcher.FetchRooms(ctx, server)
	case !r.members.Replicates(name): // the replica has its rooms, and merges duplicates
		r.absence.Exchange(ctx, name, info)
		r.watcher.FetchRooms(ctx, server)
		r.reportTwins(ctx, name)
	}
	r.deleteStaleRooms(name)
}

func (r probeObserver) Recovered(ctx context.Context, name string) {
	if r.absence != nil {
		r.absence.ExchangeAgain(ctx, name)
	}
}
