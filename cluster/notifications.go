package cluster

import (
	"time"

	"github.com/fjord-media/fjord/cluster/internal/bus"
	"github.com/fjord-media/fjord/cluster/internal/failover"
	"github.com/fjord-media/fjord/cluster/internal/membership"
	"github.com/fjord-media/fjord/cluster/internal/remoterooms"
	"github.com/fjord-media/fjord/internal/base/actor"
)

// incoming takes what other nodes send by PubSub. The Watcher takes all that is about rooms.
type incoming struct {
	*remoterooms.Watcher
	bus     *bus.Port
	reports *bus.Reports
	dismiss func(node string)
}

func (c incoming) Numbered(from string, number int64, message []byte) {
	c.Resender.Receive(from, number, message)
}

func (c incoming) Metrics(from, report string) {
	c.bus.Relay(func(tell func(Notification)) { tell(Notification{Metrics: report, Origin: from}) })
}

func (c incoming) Leaves(from string, forGood bool) {
	c.Members.Update(func(t *membership.Table, _ time.Time) { t.Leave(from, forGood) })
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
