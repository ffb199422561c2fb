package cluster

import (
	"context"

	"github.com/fjord-media/fjord/cluster/internal/fishjam"
	"github.com/fjord-media/fjord/cluster/internal/gateway"
	"github.com/fjord-media/fjord/node"
	"github.com/fjord-media/fjord/node/dist"
	"github.com/fjord-media/fjord/room"
)

// erlang is what the cluster needs of an Erlang node. *node.Node has it all
// behind nodePort; tests bring a network in memory.
type erlang interface {
	fishjam.Node
	gateway.Node
	Connect(ctx context.Context, name string) (dialled bool, err error)
	NodesBeside(ctx context.Context, name string) ([]string, error)
	Subscribe(fn func(node.NodeEvent)) (cancel func())
	LinkPath(name string) dist.Path
}

// Rooms is all that can be done with rooms: what the HTTP layer calls.
type Rooms interface {
	room.Service
	room.PeerService
	room.ComponentService
}

// Local is what the cluster needs of the rooms of this node; *room.Local has it.
type Local interface {
	Rooms
	// Has says whether the room lives here, without asking its actor.
	Has(id room.ID) bool
	// Usage reads counters.
	Usage() room.Usage
	// Draining says whether new rooms are refused.
	Draining() bool
}

// nodePort is a *node.Node as the cluster sees it.
type nodePort struct{ *node.Node }

func (p nodePort) Spawn(name string, init func(gateway.Process), cb node.Callbacks) error {
	cb.Init, cb.Essential = func(own *node.Process) { init(own) }, true
	deliver := cb.Message
	// An actor replies to gen_server calls itself, but knows no other kind of request.
	cb.Message = func(m node.Message) {
		if _, isGen := node.ParseGen(m.Term); isGen || !p.Client().Refuse(m.Term) {
			deliver(m)
		}
	}
	_, err := p.Node.Spawn(name, cb)
	return err
}
