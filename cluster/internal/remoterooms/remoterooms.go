// Package remoterooms tracks the rooms of the nodes that this one has no replica of, and reports those of a dead
// node as crashed. Package failover has the rules; this one connects them to the bus and to the other nodes.
//
// Invariant: the table changes only under the lock of the bus, so subscribers receive the changes in their order.
package remoterooms

import (
	"context"
	"errors"
	"log/slog"
	"time"

	"github.com/fjord-media/fjord/cluster/internal/bus"
	"github.com/fjord-media/fjord/cluster/internal/failover"
	"github.com/fjord-media/fjord/cluster/internal/fishjam"
	"github.com/fjord-media/fjord/cluster/internal/members"
	"github.com/fjord-media/fjord/cluster/internal/membership"
	"github.com/fjord-media/fjord/cluster/internal/mesh"
	"github.com/fjord-media/fjord/internal/base/run"
	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/node"
)

// Table has the rooms of the other nodes. What changes there is sent to the listeners
// of this one.
type Table struct {
	*failover.Rooms
	bus   *bus.Port
	after func([]failover.Change) // the Watcher's subscription; the bus is locked
}

// NewTable subscribes to the members.
func NewTable(m *members.View, grace time.Duration, port *bus.Port) *Table {
	o := &Table{Rooms: failover.New(grace), bus: port, after: func([]failover.Change) {}}
	m.Subscribe(func(c membership.Change) {
		o.Change(func(r *failover.Rooms, now time.Time) []failover.Change { return r.Apply(c, now) })
	})
	return o
}

// Change tells this node's listeners what a change of other nodes' rooms means, in the
// order of changes.
func (o *Table) Change(fn func(*failover.Rooms, time.Time) []failover.Change) {
	o.bus.Relay(func(tell func(bus.Notification)) {
		changes := fn(o.Rooms, time.Now())
		for _, c := range changes {
			tell(bus.Notification{Event: c.Event, Origin: c.Node})
		}
		o.after(changes)
	})
}

// Watcher fills a Table after a probe, and sends the webhooks of the rooms whose node has died.
type Watcher struct {
	Self     string
	Table    *Table
	Members  *members.View
	Client   *members.Client
	Resender *bus.Resender
	PubSub   *fishjam.PubSub // nil without a real node
	Webhooks *failover.Webhooks
	// Created gets a room that another node has created or restored. It must not block.
	Created func(name string, id room.ID)
	// Listed gets each room that a probe has found.
	Listed func(ctx context.Context, name string, id room.ID)
	Group  *run.Group
	Log    *slog.Logger
}

// Subscribe makes the Watcher follow its Table. It must come before a member connects.
func (w *Watcher) Subscribe() { w.Table.after = w.afterChange }

// afterChange does what a change of other nodes' rooms asks of this node, besides telling
// its listeners. The bus is locked.
func (w *Watcher) afterChange(changes []failover.Change) {
	now := time.Now()
	lost, young := map[string]int{}, map[string][]room.ID{}
	for _, x := range changes {
		if _, created := x.Event.(room.RoomCreated); created {
			w.Created(x.Node, x.ID)
		}
		switch {
		case x.Lost:
			lost[x.Node]++
			w.Webhooks.Lost(x.Room, x.Creation, now)
			if x.Young {
				young[x.Node] = append(young[x.Node], x.ID)
			}
		case x.Back:
			w.Webhooks.Back(x.Room, now)
		default:
			if _, created := x.Event.(room.RoomCreated); created && w.mayRestore(x.Node) {
				w.Webhooks.Restored(x.Room)
			}
			w.fetchWebhook(x)
		}
	}
	for name, n := range lost {
		w.Log.Warn("node is gone, and its rooms with it", "node", name, "rooms", n)
	}
	for name, ids := range young {
		if w.PubSub != nil {
			w.PubSub.TellRoomsLost(name, ids)
		}
	}
}

func (w *Watcher) mayRestore(name string) bool {
	x := w.Members.Get(name)
	return x.Info.Stores || !x.Probed
}

// SendDueWebhooks sends the webhooks of lost rooms that are due, and has the other
// nodes know.
func (w *Watcher) SendDueWebhooks(now time.Time) {
	greater := w.Members.Names(func(x *members.Node) bool { return x.Fjord && x.Node > w.Self }) // they send first
	w.tellWebhooksSent(w.Webhooks.SendDue(now, len(greater)))
}

// ReportLost precedes the creation of a room with a custom id.
func (w *Watcher) ReportLost(id room.ID) {
	w.Members.Update(func(*membership.Table, time.Time) {}) // waits until the last death has ended its rooms
	w.tellWebhooksSent(w.Webhooks.SendNow(id, time.Now()))
}

func (w *Watcher) tellWebhooksSent(byNode map[string][]room.ID) {
	for name, ids := range byNode {
		if w.PubSub != nil {
			w.PubSub.TellWebhooksSent(name, ids)
		}
	}
}

// FetchRooms asks a node that has just been probed for its rooms.
func (w *Watcher) FetchRooms(ctx context.Context, from fishjam.Remote) {
	asked := time.Now()
	list, err := w.Client.Webhooks(ctx, from)
	if err == nil && from.Fjord && w.Table.Lacks(from.Node, asked, list) {
		// The list can overtake the last events of a room. Listeners would then get RoomDeleted in place of them.
		err = w.Resender.AwaitSent(ctx, from.Node)
	}
	if err != nil {
		w.Log.Debug("rooms of a node are not known", "node", from.Node, "error", err)
		w.Members.Record(from.Node, func(p *membership.Probe) { p.Listed(errors.Is(err, node.ErrUndef) || errors.Is(err, fishjam.ErrTerm)) })
		return
	}
	w.Members.Record(from.Node, func(p *membership.Probe) { p.Listed(true) })
	if w.Members.Replicates(from.Node) { // its hello has arrived meanwhile
		return
	}
	w.Table.Change(func(rooms *failover.Rooms, now time.Time) []failover.Change {
		return rooms.List(from.Node, asked, list, now)
	})
	for id := range list {
		w.Listed(ctx, from.Node, id)
	}
}

// fetchWebhook asks for the webhook of a new room when its node is of the
// original, which does not tell it. Should the node die, somebody else must call it.
func (w *Watcher) fetchWebhook(c failover.Change) {
	if _, created := c.Event.(room.RoomCreated); !created || c.Webhook != "" || c.Listed {
		return
	}
	owner, linked := w.Members.Remote(c.Node)
	if !linked || owner.Fjord || !w.Members.Get(c.Node).IsServer() {
		return
	}
	w.Group.GoOwned("webhook", nil, func(ctx context.Context) error {
		ctx, cancel := context.WithTimeout(ctx, mesh.NeighboursLimit)
		defer cancel()
		x, err := w.Client.Rooms(owner).Get(ctx, c.ID)
		if err != nil {
			w.Log.Debug("webhook of a room is not known", "node", c.Node, "room_id", c.ID, "error", err)
			return nil
		}
		if url := x.Config.WebhookURL; url != nil && *url != "" {
			w.Table.Webhook(c.Node, c.ID, *url)
		}
		return nil
	})
}

// Event takes a notification of another node.
func (w *Watcher) Event(from string, e room.Event) {
	if room.OutlivesRoom(e) { // it is valid whatever became of its room, and changes no room's state
		w.Table.bus.Relay(func(tell func(bus.Notification)) { tell(bus.Notification{Event: e, Origin: from}) })
		return
	}
	if w.Members.Replicates(from) { // the replica derives these events itself
		return
	}
	w.Table.Change(func(r *failover.Rooms, now time.Time) []failover.Change { return r.Event(from, e, now) })
}

// Webhook takes the URL of a room that its node is about to announce.
func (w *Watcher) Webhook(from string, id room.ID, url string) {
	if !w.Members.Replicates(from) {
		w.Table.Webhook(from, id, url)
	}
}

// RoomsMoved takes the new owner of spanning rooms.
func (w *Watcher) RoomsMoved(owner string, ids []room.ID) {
	w.Table.Change(func(r *failover.Rooms, now time.Time) []failover.Change { return r.Moved(owner, ids, now) })
}

// WebhooksSent notes that another node has sent the webhooks of a dead node's rooms.
func (w *Watcher) WebhooksSent(node string, ids []room.ID) {
	w.Webhooks.SentByOther(node, ids, time.Now())
}

// RoomsLost takes the young rooms that went with their node.
func (w *Watcher) RoomsLost(node string, ids []room.ID) {
	if node != w.Self && !w.Members.Replicates(node) {
		w.Table.ReportLost(node, ids, time.Now())
	}
}
