package server

import (
	"context"
	"time"

	"github.com/fjord-media/fjord/cluster"
	"github.com/fjord-media/fjord/internal/room"
)

// addressWait bounds the question where a room of another node is.
const addressWait = 2 * time.Second

// subscribe brings the notifications of all nodes to our sockets; those of this node
// to whatever else wants them.
func (f *frontend) subscribe(bus *cluster.Bus) {
	bus.Subscribe(func(n cluster.Notification) {
		f.admission.Notify(n.Event)
		f.revocations.Notify(n.Event)
		f.egress.Notify(n.Event)
		if report, ok := n.Event.(room.PeerReport); ok && !n.Own {
			f.delivery.Calls.EndedElsewhere(report)
		}
		switch {
		case n.Event == nil:
			f.sockets.Report(n.Metrics)
		case n.Quiet:
			f.delivery.Skip(n.Event)
			f.count(n.Event)
		case n.Own:
			f.delivery.Precede(n.Event)
			f.event(n.Event)
		default:
			f.delivery.Hooks.Observe(n.Event)
			f.sockets.Notify(n.Event)
		}
	})
}

// peerAddress is where the peers of a room connect.
func (f *frontend) peerAddress(id room.ID) string {
	ctx, cancel := context.WithTimeout(context.Background(), addressWait)
	defer cancel()
	if address, err := f.cluster().Address(ctx, id); err == nil && address != "" {
		return address
	}
	return f.cfg.Host
}
