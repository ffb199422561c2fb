package cluster

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/fjord-media/fjord/cluster/internal/failover"
	"github.com/fjord-media/fjord/cluster/internal/members"
	"github.com/fjord-media/fjord/cluster/internal/membership"
	"github.com/fjord-media/fjord/internal/base/run"
	"github.com/fjord-media/fjord/internal/room"
)

// retainBatch is how many rooms wait for the disk at once, and so share one write.
const retainBatch = 256

// OtherServers names the connected nodes that may be media servers, and have not announced their exit.
func (c *Cluster) OtherServers() (responding, silent []string) {
	if c.node == nil {
		return nil, nil
	}

	for _, x := range c.members.List(func(x *members.Node) bool { return !x.NotServer() && !x.Leaving && !x.Stopped }) {
		if x.State() == membership.Suspect {
			silent = append(silent, x.Node)
		} else {
			responding = append(responding, x.Node)
		}
	}
	return responding, silent
}

// AnyCutOff reports whether a Fjord node may still run where this one cannot reach it. Such a node
// reports this one's rooms as crashed.
func (c *Cluster) AnyCutOff() bool {
	return slices.ContainsFunc(c.Peers(), func(p PeerStatus) bool {
		x, _ := c.members.Find(p.Node)
		unreachable := x.State() == membership.Suspect || x.State() == membership.Dead
		return x.Fjord && unreachable && !x.Ended() && !c.IsRemoved(p.Node)
	})
}

// RetainRooms makes this node's rooms persistent until a time, and returns once they are on its disk.
// Spanning rooms are retained whichever node owns them.
func (c *Cluster) RetainRooms(ctx context.Context, until time.Time) error {
	if c.spanning != nil {
		return c.spanning.Retain(ctx, until)
	}

	rooms, err := c.local.List(ctx)
	if err != nil {
		return fmt.Errorf("list rooms: %w", err)
	}

	var all run.Parallel
	all.SetLimit(retainBatch)
	for _, r := range rooms {
		if r.Config.Persistent {
			continue
		}
		all.Go(func() error {
			err := c.local.Moderate(ctx, r.ID, room.Retain{Until: until})
			if errors.Is(err, room.ErrNotFound) { // it has ended since the list
				return nil
			}
			return err
		})
	}
	return all.Wait()
}

// NoteRetained records that a node which stops has called RetainRooms. This node then reports no
// end of those rooms.
func (c *Cluster) NoteRetained(name string) {
	if c.members.Replicates(name) {
		c.spanning.RelyOnOtherDisks()
		return
	}

	c.others.Change(func(rooms *failover.Rooms, _ time.Time) []failover.Change {
		rooms.Suspend(name)
		return nil
	})
}

// SocketsThatCannotResume counts, by spanning room, this node's websockets whose media are on another node,
// and whose clients do not reconnect by themselves.
func (c *Cluster) SocketsThatCannotResume() map[room.ID]int {
	if c.spanning == nil {
		return nil
	}
	return c.spanning.SocketsThatCannotResume()
}
