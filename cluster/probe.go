package cluster

import (
	"context"
	"errors"
	"time"

	"github.com/fjord-media/fjord/cluster/internal/fishjam"
	"github.com/fjord-media/fjord/cluster/internal/membership"
	"github.com/fjord-media/fjord/cluster/internal/mesh"
	"github.com/fjord-media/fjord/node"
)

// startProbe finds out in the background what a member is, unless that is known.
func (r *Router) startProbe(name string) {
	if x := r.members.get(name); x.Connected && x.Due(time.Now()) {
		r.group.GoOwned("probe", nil, func(ctx context.Context) error {
			r.find(ctx, name)
			return nil
		})
	}
}

// find probes a node, and when it is not known to be a media server then, once
// more after probeSoon and after probeAgain: nodes of either kind are linked
// before all of them has started.
func (r *Router) find(ctx context.Context, name string) {
	if r.probe(ctx, name); !r.members.record(name, (*membership.Probe).Reprobe) {
		return
	}
	for _, pause := range []time.Duration{probeSoon, probeAgain} {
		select {
		case <-ctx.Done():
			return
		case <-time.After(pause):
		}
		if !r.members.get(name).Connected {
			return // a call would connect again
		}
		r.probe(ctx, name)
		if x := r.members.get(name); !x.Connected || x.Settled() {
			return
		}
	}
	r.warnIfApplication(name)
}

// awaitProbes probes the chosen members that are not identified yet, and waits for findLimit
// at most. A node that was still starting at one probe may serve rooms seconds before the next.
func (r *Router) awaitProbes(ctx context.Context, chosen func(*member) bool) {
	r.awaitProbesFor(ctx, findLimit, chosen)
}

func (r *Router) awaitProbesFor(ctx context.Context, limit time.Duration, chosen func(*member) bool) {
	pending := r.members.list(func(x *member) bool { return !x.Identified && chosen(x) })
	if len(pending) == 0 {
		return
	}
	done := make(chan struct{}, len(pending))
	for _, c := range pending {
		// Not with the caller's context: a probe that ends halfway leaves the rooms unread.
		if !r.group.GoOwned("probe", nil, func(ctx context.Context) error {
			defer func() { done <- struct{}{} }()
			r.probe(ctx, c.Node)
			return nil
		}) {
			return
		}
	}
	ctx, cancel := context.WithTimeout(ctx, limit+r.members.MaxMargin())
	defer cancel()
	for range pending {
		select {
		case <-done:
		case <-ctx.Done():
			return
		}
	}
}

// probe finds out whether a node is a Fjord, a Fishjam of either generation, a
// Jellyfish or no media server at all.
func (r *Router) probe(ctx context.Context, name string) {
	ctx, cancel := context.WithTimeout(ctx, mesh.NeighboursLimit+2*r.margin(name)) // several requests in turn
	defer cancel()
	r.members.runProbe(ctx, name, func() bool { return r.probeFjord(ctx, name) || r.probeDialects(ctx, name) })
}

// probeDialects says whether a node answers the calls of Fishjam or Jellyfish, and notes that.
func (r *Router) probeDialects(ctx context.Context, name string) bool {
	for _, d := range fishjam.Dialects() {
		server := fishjam.Remote{Node: name, Dialect: d}
		switch _, err := r.client.Usage(ctx, server); {
		case err == nil:
			if r.probeFjord(ctx, name) {
				return true // it was just starting when it was asked first
			}
			r.members.recordProbe(name, d, nil)
			r.members.answered(name)
			r.resending.probed(ctx, name, false)
			r.fetchRooms(ctx, server)
			r.deleteStaleRooms(name)
			return true
		case !errors.Is(err, node.ErrUndef) && !errors.Is(err, fishjam.ErrTerm):
			return false // it is asked again at the next visit
		}
	}
	if r.members.record(name, func(p *membership.Probe) bool { return p.FoundNone(time.Now()) }) {
		r.log.Info("node is no media server and is left alone", "node", name)
	}
	return false
}

// probeFjord says whether a node is a Fjord, and if so notes it.
func (r *Router) probeFjord(ctx context.Context, name string) bool {
	info, err := r.client.Info(ctx, name)
	if err != nil {
		return false
	}
	r.fetchCordons(ctx, name)
	r.members.recordProbe(name, fishjam.Released, &info)
	r.resending.probed(ctx, name, true)
	if !r.locator.replicates(name) { // the replica has its rooms, and merges duplicates
		r.absence.exchange(ctx, name, info)
		r.fetchRooms(ctx, fishjam.Remote{Node: name, Fjord: true})
		r.reportTwins(ctx, name)
	}
	r.deleteStaleRooms(name)
	return true
}

// reportTwins looks for rooms with client-given ids that run on both sides of a
// link that has just come up. compareTwins merges them.
func (r *Router) reportTwins(ctx context.Context, name string) {
	ids, err := r.client.CustomRooms(ctx, name)
	if err != nil {
		r.log.Debug("rooms with ids of clients are not known", "node", name, "error", err)
		return
	}
	for _, id := range ids {
		if r.local.Has(id) && !r.locator.replicates(name) {
			r.log.Error("room exists on two nodes, created during a network partition; the two merge, unless a node runs Fishjam or an older release",
				"room_id", id, "node", r.self, "other_node", name)
		}
	}
}
