package cluster

import (
	"time"

	"github.com/fjord-media/fjord/cluster/internal/failover"
	"github.com/fjord-media/fjord/cluster/internal/fishjam"
	"github.com/fjord-media/fjord/cluster/internal/membership"
	"github.com/fjord-media/fjord/internal/base/actor"
	"github.com/fjord-media/fjord/room"
)

// incoming takes what other nodes send by PubSub.
type incoming struct{ *Cluster }

var _ fishjam.Listener = incoming{}

func (c incoming) Event(from string, e room.Event) {
	if room.OutlivesRoom(e) { // it is valid whatever became of its room, and changes no room's state
		c.bus.Relay(func(tell func(Notification)) { tell(Notification{Event: e, Origin: from}) })
		return
	}
	if c.members.Replicates(from) { // the replica derives these events itself
		return
	}
	c.others.Change(func(r *failover.Rooms, now time.Time) []failover.Change { return r.Event(from, e, now) })
}

func (c incoming) Numbered(from string, number int64, message []byte) {
	c.resending.Receive(from, number, message)
}

func (c incoming) Metrics(from, report string) {
	c.bus.Relay(func(tell func(Notification)) { tell(Notification{Metrics: report, Origin: from}) })
}

func (c incoming) Webhook(from string, id room.ID, url string) {
	if !c.members.Replicates(from) {
		c.others.Webhook(from, id, url)
	}
}

func (c incoming) RoomsMoved(owner string, ids []room.ID) {
	c.others.Change(func(r *failover.Rooms, now time.Time) []failover.Change { return r.Moved(owner, ids, now) })
}

func (c incoming) WebhooksSent(node string, ids []room.ID) {
	c.watcher.Webhooks.SentByOther(node, ids, time.Now())
}

func (c incoming) RoomsLost(node string, ids []room.ID) {
	if node != c.node.Name() && !c.members.Replicates(node) {
		c.others.ReportLost(node, ids, time.Now())
	}
}

func (c incoming) Leaves(from string) {
	c.members.Update(func(t *membership.Table, _ time.Time) { t.Leave(from) })
}

func (c incoming) Forget(node string) { c.dismiss(node) }

func (c incoming) Reports(from string, wanted bool) { c.reports.Set(from, wanted, time.Now()) }

// Names and times of the actor of the bus.
const (
	busName = "cluster.bus"
	// reportEvery is the original's period of metrics reports.
	reportEvery = time.Second
)

// wake is the message of each second.
type wake struct{}

// busActor sends this node's metrics report each second and looks after the
// rooms of lost nodes.
type busActor struct {
	cluster *Cluster
	ticks   int
}

func (a *busActor) Init(self *actor.Self) error {
	self.SendAfter(reportEvery, wake{})
	return nil
}

func (a *busActor) Handle(self *actor.Self, msg any) error {
	if _, ok := msg.(wake); !ok {
		return nil
	}
	self.SendAfter(reportEvery, wake{})
	c := a.cluster
	c.reports.Send(time.Now())
	if c.node != nil {
		c.members.Tick()
		a.ticks++
		c.client.Ping(a.ticks)
		c.others.Change((*failover.Rooms).Tick)
		if !c.stopped.Load() { // a node that stops leaves them to the others
			c.watcher.SendDueWebhooks(time.Now())
		}
		c.resending.Tick(time.Now())
		c.cordonSync.Spread()
	}
	return nil
}

func (a *busActor) Terminate(*actor.Self, error) {}
