package cluster

import (
	"context"
	"errors"
	"time"

	"github.com/fjord-media/fjord/cluster/internal/bus"
	"github.com/fjord-media/fjord/cluster/internal/failover"
	"github.com/fjord-media/fjord/cluster/internal/fishjam"
	"github.com/fjord-media/fjord/cluster/internal/members"
	"github.com/fjord-media/fjord/cluster/internal/membership"
	"github.com/fjord-media/fjord/cluster/internal/mesh"
	"github.com/fjord-media/fjord/node"
	"github.com/fjord-media/fjord/room"
)

// otherRooms are the rooms of the other nodes. What changes there is told to the listeners
// of this one.
type otherRooms struct {
	*failover.Rooms
	bus   *bus.Port
	after func([]failover.Change) // what a change asks of this node besides; the bus is locked
}

func newOtherRooms(m *members.View, grace time.Duration, port *bus.Port, after func([]failover.Change)) *otherRooms {
	o := &otherRooms{Rooms: failover.New(grace), bus: port, after: after}
	m.Subscribe(func(c membership.Change) {
		o.change(func(r *failover.Rooms, now time.Time) []failover.Change { return r.Apply(c, now) })
	})
	return o
}

// change tells this node's listeners what a change of other nodes' rooms means, in the
// order of changes.
func (o *otherRooms) change(fn func(*failover.Rooms, time.Time) []failover.Change) {
	o.bus.Relay(func(tell func(bus.Notification)) {
		changes := fn(o.Rooms, time.Now())
		for _, c := range changes {
			tell(bus.Notification{Event: c.Event, Origin: c.Node})
		}
		o.after(changes)
	})
}

// afterChange does what a change of other nodes' rooms asks of this node, besides telling
// its listeners. The bus is locked.
func (c *Cluster) afterChange(changes []failover.Change) {
	now := time.Now()
	lost, young := map[string]int{}, map[string][]room.ID{}
	for _, x := range changes {
		if _, created := x.Event.(room.RoomCreated); created {
			c.router.absence.announced(x.Node, x.ID)
		}
		switch {
		case x.Lost:
			lost[x.Node]++
			c.webhooks.Lost(x.Room, x.Creation, now)
			if x.Young {
				young[x.Node] = append(young[x.Node], x.ID)
			}
		case x.Back:
			c.webhooks.Back(x.Room, now)
		default:
			if _, created := x.Event.(room.RoomCreated); created && c.mayRestore(x.Node) {
				c.webhooks.Restored(x.Room)
			}
			c.router.fetchWebhook(x)
		}
	}
	for name, n := range lost {
		c.log.Warn("node is gone, and its rooms with it", "node", name, "rooms", n)
	}
	for name, ids := range young {
		if c.pubsub != nil {
			c.pubsub.TellRoomsLost(name, ids)
		}
	}
}

func (c *Cluster) mayRestore(name string) bool {
	x := c.router.members.Get(name)
	return x.Info.Stores || !x.Probed
}

// unreachable takes the failure of an attempt to reach a node.
func (c *Cluster) unreachable(name string, err error) {
	c.router.members.Update(func(t *membership.Table, now time.Time) {
		t.DialFailed(name, errors.Is(err, node.ErrNotRegistered), now)
	})
}

// greater is how many linked Fjord nodes have a greater name than this one.
func (c *Cluster) greater() (n int) {
	for _, name := range c.router.members.AllFjord() {
		if name > c.node.Name() {
			n++
		}
	}
	return n
}

// tellWebhooks sends the webhooks of lost rooms that are due, and has the other
// nodes know. A node that stops leaves that to them.
func (c *Cluster) tellWebhooks(now time.Time) {
	if c.stopped.Load() {
		return
	}
	c.tellWebhooksSent(c.webhooks.SendDue(now, c.greater()))
}

// reportLost precedes the creation of a room with a custom id.
func (c *Cluster) reportLost(id room.ID) {
	c.router.members.Update(func(*membership.Table, time.Time) {}) // waits until the last death has ended its rooms
	c.tellWebhooksSent(c.webhooks.SendNow(id, time.Now()))
}

func (c *Cluster) tellWebhooksSent(byNode map[string][]room.ID) {
	for name, ids := range byNode {
		if c.pubsub != nil {
			c.pubsub.TellWebhooksSent(name, ids)
		}
	}
}

// fetchRooms asks a node that has just been probed for its rooms.
func (r *Router) fetchRooms(ctx context.Context, from fishjam.Remote) {
	asked := time.Now()
	list, err := r.client.Webhooks(ctx, from)
	if err == nil && from.Fjord && r.others.Lacks(from.Node, asked, list) {
		// The list can overtake the last events of a room. Listeners would then get RoomDeleted in place of them.
		err = r.resending.AwaitSent(ctx, from.Node)
	}
	if err != nil {
		r.log.Debug("rooms of a node are not known", "node", from.Node, "error", err)
		r.members.Record(from.Node, func(p *membership.Probe) { p.Listed(errors.Is(err, node.ErrUndef) || errors.Is(err, fishjam.ErrTerm)) })
		return
	}
	r.members.Record(from.Node, func(p *membership.Probe) { p.Listed(true) })
	if r.members.Replicates(from.Node) { // its hello has arrived meanwhile
		return
	}
	r.others.change(func(rooms *failover.Rooms, now time.Time) []failover.Change {
		return rooms.List(from.Node, asked, list, now)
	})
	for id := range list {
		if r.absence.compareTwins(ctx, from.Node, id) != nil {
			r.absence.announced(from.Node, id) // retries
		}
	}
}

// fetchWebhook asks for the webhook of a new room when its node is of the
// original, which does not tell it. Should the node die, somebody else must call it.
func (r *Router) fetchWebhook(c failover.Change) {
	if _, created := c.Event.(room.RoomCreated); !created || c.Webhook != "" || c.Listed {
		return
	}
	owner, linked := r.members.Remote(c.Node)
	if !linked || owner.Fjord || !r.members.Get(c.Node).IsServer() {
		return
	}
	r.group.GoOwned("webhook", nil, func(ctx context.Context) error {
		ctx, cancel := context.WithTimeout(ctx, mesh.NeighboursLimit)
		defer cancel()
		x, err := r.client.Rooms(owner).Get(ctx, c.ID)
		if err != nil {
			r.log.Debug("webhook of a room is not known", "node", c.Node, "room_id", c.ID, "error", err)
			return nil
		}
		if url := x.Config.WebhookURL; url != nil && *url != "" {
			r.others.Webhook(c.Node, c.ID, *url)
		}
		return nil
	})
}
