package cluster

import (
	"context"
	"slices"

	"github.com/fjord-media/fjord/cluster/internal/membership"
	"github.com/fjord-media/fjord/internal/base/run"
)

// A machine that loses power keeps its connection until net_ticktime has passed. Pings find it within
// seconds, as heartbeats do between spanning nodes, so that it no longer counts in the check of a new id.

// pingMembers is called each second. It pings one Fjord node in turn, so that an idle node's traffic
// does not grow with the cluster, and all of them while a response is outstanding.
func (r *Router) pingMembers(turn int) {
	names := slices.DeleteFunc(r.members.allFjord(), r.locator.replicates)
	if len(names) > 0 && r.pings.Load() == 0 {
		names = names[turn%len(names):][:1]
	}
	for _, name := range names {
		c := r.members.connection(name)
		if c == nil || c.pinging.Swap(true) {
			continue
		}
		r.pings.Add(1)
		r.group.GoOwned("ping", nil, func(ctx context.Context) error {
			var wasSuspect bool
			_ = run.Item("ping of", name, func() { wasSuspect = r.ping(ctx, name, c) })
			c.pinging.Store(false)
			r.pings.Add(-1)
			if wasSuspect && r.absence != nil {
				r.absence.exchangeAgain(ctx, name)
			}
			return nil
		})
	}
}

// ping returns when the node has responded or its connection has ended.
func (r *Router) ping(ctx context.Context, name string, c *memberConnection) (wasSuspect bool) {
	for ctx.Err() == nil && r.members.connection(name) == c {
		limited, cancel := context.WithTimeout(ctx, membership.SuspectAfter+r.margin(name))
		_, err := r.client.Info(limited, name)
		if err != nil {
			<-limited.Done()
		}
		cancel()
		overdue := err != nil && (wasSuspect || !run.JustWoke(membership.SuspectAfter))
		if ctx.Err() != nil || r.members.connection(name) != c {
			break
		}
		if overdue && !wasSuspect {
			r.log.Warn("member does not respond; new rooms are created without it", "node", name)
		}
		r.members.Record(name, func(p *membership.Probe) { p.PingOverdue = overdue })
		if err == nil {
			return wasSuspect
		}
		wasSuspect = overdue
	}
	return false
}
