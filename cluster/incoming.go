package cluster

import (
	"time"

	"github.com/fjord-media/fjord/cluster/internal/failover"
	"github.com/fjord-media/fjord/cluster/internal/fishjam"
	"github.com/fjord-media/fjord/room"
)

// incoming takes what other nodes send by PubSub.
type incoming struct{ *Cluster }

var _ fishjam.Listener = incoming{}

func (c incoming) Event(from string, e room.Event) {
	if room.OutlivesRoom(e) { // it is valid whatever became of its room, and changes no room's state
		c.bus.relay(func(tell func(Notification)) { tell(Notification{Event: e, Origin: from}) })
		return
	}
	c.others.change(func(r *failover.Rooms, now time.Time) []failover.Change { return r.Event(from, e, now) })
}

func (c incoming) Metrics(from, report string) {
	c.bus.relay(func(tell func(Notification)) { tell(Notification{Metrics: report, Origin: from}) })
}

func (c incoming) Webhook(from string, id room.ID, url string) { c.others.Webhook(from, id, url) }

func (c incoming) WebhooksSent(node string, ids []room.ID) {
	c.webhooks.SentByOther(node, ids, time.Now())
}

func (c incoming) RoomsLost(node string, ids []room.ID) {
	if node != c.node.Name() {
		c.others.ReportLost(node, ids, time.Now())
	}
}

func (c incoming) Leaves(from string) { c.links.Leaves(from) }

func (c incoming) Forget(node string) { c.dismiss(node) }

func (c incoming) Reports(from string, wanted bool) { c.reportDemand.set(from, wanted, time.Now()) }

// outgoing sends what the bus has to other nodes.
type outgoing struct {
	*fishjam.PubSub
	audience *reportDemand
}

func (o outgoing) Metrics(report string) {
	now := time.Now()
	o.PubSub.Metrics(report, func(node string) bool { return o.audience.refuses(node, now) })
}
