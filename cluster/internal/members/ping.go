package members

import (
	"context"
	"slices"

	"github.com/fjord-media/fjord/cluster/internal/membership"
	"github.com/fjord-media/fjord/internal/base/run"
)

// A machine that loses power keeps its connection until net_ticktime has passed. Pings find it within
// seconds, as heartbeats do between spanning nodes, so that it no longer counts in the check of a new id.

// Ping is called each second. It pings one Fjord node in turn, so that an idle node's traffic
// does not grow with the cluster, and all of them while a response is outstanding.
func (c *Client) Ping(turn int) {
	names := slices.DeleteFunc(c.members.AllFjord(), c.members.Replicates)
	if len(names) > 0 && c.pings.Load() == 0 {
		names = names[turn%len(names):][:1]
	}
	for _, name := range names {
		conn := c.members.Connection(name)
		if conn == nil || conn.pinging.Swap(true) {
			continue
		}
		c.pings.Add(1)
		c.group.GoOwned("ping", nil, func(ctx context.Context) error {
			var wasSuspect bool
			_ = run.Item("ping of", name, func() { wasSuspect = c.ping(ctx, name, conn) })
			conn.pinging.Store(false)
			c.pings.Add(-1)
			if wasSuspect {
				c.observer.Recovered(ctx, name)
			}
			return nil
		})
	}
}

// ping returns when the node has responded or its connection has ended.
func (c *Client) ping(ctx context.Context, name string, conn *Connection) (wasSuspect bool) {
	for ctx.Err() == nil && c.members.Connection(name) == conn {
		limited, cancel := context.WithTimeout(ctx, membership.SuspectAfter+c.members.Margin(name))
		_, err := c.Info(limited, name)
		if err != nil {
			<-limited.Done()
		}
		cancel()
		overdue := err != nil && (wasSuspect || !run.JustWoke(membership.SuspectAfter))
		if ctx.Err() != nil || c.members.Connection(name) != conn {
			break
		}
		if overdue && !wasSuspect {
			c.log.Warn("member does not respond; new rooms are created without it", "node", name)
		}
		c.members.Record(name, func(p *membership.Probe) { p.PingOverdue = overdue })
		if err == nil {
			return wasSuspect
		}
		wasSuspect = overdue
	}
	return false
}
