package cluster

import (
	"errors"
	"sync"
	"time"

	"github.com/fjord-media/fjord/cluster/internal/fishjam"
	"github.com/fjord-media/fjord/cluster/internal/replica"
	"github.com/fjord-media/fjord/cluster/internal/span"
	"github.com/fjord-media/fjord/node"
	"github.com/fjord-media/fjord/room"
)

// Relay carries media between nodes; *sfu.Relay is one.
type Relay = span.Relay

// WebhookSender posts the webhooks of spanning rooms; *httpapi.Webhooks is one.
type WebhookSender = span.Webhooks

// Spanning are the options of rooms that span nodes and survive them. They go with
// RouteTransparent, and a Local that is a *room.Local. The functions must not block.
//
// The Bus marks no event of such a room as Own, except those that outlive it (room.OutlivesRoom):
// Webhooks and Hosted take their place.
type Spanning struct {
	Relay    Relay
	Region   string // FJ_REGION
	PeerHost string // FJ_PEER_HOST
	Webhooks WebhookSender
	// Hosted gets the events of the rooms whose home is this node. To it a room is created when its
	// home comes, and deleted when that goes.
	Hosted func(room.Event)
}

// SpanningStatus is this node's part in spanning rooms.
type SpanningStatus struct {
	Trunks       []room.Trunk
	SharedRooms  int // those whose media cross between this node and others
	Takeovers    int
	TakeoverTime time.Duration // from the last sign of life of the former homes, summed up
	HeldWebhooks int           // waiting for proof of a death, or for older webhooks of another node
}

// spanning is a span.Service in its cluster. Methods other than the Service's may be called on nil.
type spanning struct {
	*span.Service
	relay   Relay
	channel fishjam.Channel
	nodes   sync.Map // name → creation, of the nodes whose rooms span
}

// startSpanning puts a span.Service in place of the local rooms. Nothing comes to it before listen.
func (c *Cluster) startSpanning(opts Options) error {
	local, ok := opts.Local.(*room.Local)
	if !ok || opts.Node == nil || opts.Routing != RouteTransparent {
		return errors.New("spanning rooms need a node, a *room.Local and RouteTransparent")
	}
	o, channel, limit := opts.Spanning, fishjam.NewChannel(opts.Node), opts.Limits.ForwardedTracks
	s := &spanning{relay: o.Relay, channel: channel}
	s.Service = span.New(span.Options{
		Self: replica.NodeOf(opts.Node.Name(), opts.Node.Creation()), Local: local, Relay: o.Relay, Webhooks: o.Webhooks,
		Region: o.Region, Address: opts.Address, PeerHost: o.PeerHost, Post: channel.Post, Dead: c.others.Dead, Cordoned: c.cordons.Has,
		Full:   func() bool { return limit > 0 && local.Usage().ForwardedTracks >= limit },
		Notify: func(n replica.Notification) { c.notifySpanning(o, n) },
		Group:  c.group, Logger: c.log,
	})
	c.spanning, c.others.spanning, c.local.Local = s, s, s.Service
	c.bus.divert.Store(new(s.Event))
	return nil
}

func (s *spanning) listen() error {
	if s == nil {
		return nil
	}
	return s.channel.Listen(func(name string, creation uint32, message []byte) {
		if known, _ := s.nodes.Load(name); known != any(creation) {
			s.nodes.Store(name, creation)
		}
		s.Receive(replica.NodeOf(name, creation), message)
	})
}

func (c *Cluster) notifySpanning(o *Spanning, n replica.Notification) {
	if n.To&replica.Listeners != 0 {
		c.bus.relay(func(tell func(Notification)) { tell(Notification{Event: n.Event, Origin: n.Home.Name()}) })
	}
	if n.To&replica.Metrics != 0 {
		c.local.note(n.Event)
		o.Hosted(n.Event)
	}
	if n.To&replica.Outside != 0 {
		c.bus.broadcast(n.Event)
	}
}

// includes reports whether a node's rooms span. Then the replica tells of them, and what the node
// broadcasts is for others. Its greeting is its first message on a link, so this is known in time.
func (s *spanning) includes(name string) bool {
	if s == nil {
		return false
	}
	_, ok := s.nodes.Load(name)
	return ok
}

// link takes what the node tells of a link.
func (s *spanning) link(ev node.NodeEvent) {
	switch {
	case s == nil || !ev.Member():
	case ev.Up:
		if known, _ := s.nodes.Load(ev.Node); known != any(ev.Creation) {
			s.nodes.CompareAndDelete(ev.Node, known) // it may have been started with other settings
		}
		s.LinkUp(replica.NodeOf(ev.Node, ev.Creation))
	default:
		s.LinkDown(ev.Node)
	}
}

// peerAddress is false for a room that does not span.
func (s *spanning) peerAddress(id room.ID) (string, bool) {
	if s == nil {
		return "", false
	}
	return s.PeerAddress(id)
}

// continues is false for a room that does not span.
func (s *spanning) continues(id room.ID, life int64) bool { return s != nil && s.Continues(id, life) }

// Hosted are the rooms of this node: with Options.Spanning, those whose home it is.
func (c *Cluster) Hosted() Local { return c.local }

// Spanning is false when rooms don't span.
func (c *Cluster) Spanning() (SpanningStatus, bool) {
	s := c.spanning
	if s == nil {
		return SpanningStatus{}, false
	}
	t := s.Takeovers()
	return SpanningStatus{Trunks: s.relay.Trunks(), SharedRooms: s.Shared(), Takeovers: t.Count, TakeoverTime: t.Took, HeldWebhooks: s.HeldWebhooks()}, true
}

// HandOver gives spanning rooms to other nodes, and has their clients connect again. It comes before
// the local rooms are stopped; stopping says that the node ends then. On the last node the rooms
// end, as crashed or as deleted.
func (c *Cluster) HandOver(stopping, crashed bool) {
	switch {
	case c.spanning == nil:
	case stopping:
		c.spanning.Leave(crashed)
	default:
		c.spanning.Evacuate(crashed)
	}
}
