package cluster

import (
	"context"

	"github.com/fjord-media/fjord/cluster/internal/creation"
	"github.com/fjord-media/fjord/cluster/internal/localrooms"
	"github.com/fjord-media/fjord/cluster/internal/routing"
	"github.com/fjord-media/fjord/cluster/internal/span"
	"github.com/fjord-media/fjord/room"
)

type forwarder = routing.Forwarder

// Router is the rooms of the whole cluster: it creates rooms on the member with
// the least load, and passes other requests on as Routing says.
type Router struct {
	forwarder
	routes  *routing.Router
	creator *creation.Creator
}

var _ Rooms = (*Router)(nil)

// Create places a room, and tries the next member if one fails. Config.RoomID "" means a
// server-made id. With a client-given id, a failure that may have created the room is final.
// room.ErrExists when that id is in use on a media server; room.ErrUnreachable when the chosen
// member did not respond in time or all have failed; room.ErrDraining when no node takes rooms.
func (r *Router) Create(ctx context.Context, cfg room.Config) (room.Created, error) {
	return r.creator.Create(ctx, cfg)
}

// List reads all rooms: of this node, or with routing of all members. room.ErrUnreachable
// if the list would be incomplete.
func (r *Router) List(ctx context.Context) ([]room.Room, error) { return r.routes.List(ctx) }

// Regions implements room.RegionLister.
func (r *Router) Regions() []string { return r.routes.Regions() }

// Anywhere is Service for join tokens: it finds a room on any Fjord node, also without request
// routing, and its Join takes a websocket to that node.
func (c *Cluster) Anywhere() Rooms {
	if c.node == nil {
		return c.local
	}
	return c.anywhere
}

// NodeOf finds the other node that has a room which does not span nodes, and its FJ_HOST.
func (c *Cluster) NodeOf(ctx context.Context, id room.ID) (name, address string, found bool) {
	if c.node == nil {
		return "", "", false
	}
	return c.routes.NodeOf(ctx, id)
}

// BindsInvitations reports whether every node that may receive an invitation of this node reads
// those that are bound to the life of a room. With routing, that is every connected Fjord node.
func (c *Cluster) BindsInvitations() bool { return c.node == nil || c.routes.BindsInvitations() }

// Service is what the HTTP layer calls: the whole cluster, or the rooms of this
// node when standalone.
func (c *Cluster) Service() Rooms {
	if c.node == nil {
		return c.local
	}
	return c.router
}

// Address is the FJ_HOST of the node that has a room, where its peers connect.
// room.ErrNotFound, room.ErrInvalidID, room.ErrUnreachable.
func (c *Cluster) Address(ctx context.Context, id room.ID) (string, error) {
	if c.node == nil {
		return "", nil
	}
	return c.router.Address(ctx, id)
}

// Elsewhere is Router.Elsewhere; a standalone node has all its rooms itself.
func (c *Cluster) Elsewhere(ctx context.Context, id room.ID) (address string, elsewhere bool, err error) {
	if c.node == nil {
		return "", false, nil
	}
	return c.router.Elsewhere(ctx, id)
}

// optionalRooms are the interfaces that callers find on a service of rooms by a type assertion. A service
// that loses one of these methods still compiles as Rooms, and silently lacks the feature.
type optionalRooms interface {
	room.Lives
	room.Moderator
	room.Phones
	room.PeerRemover
}

var (
	_ optionalRooms = (*room.Local)(nil)
	_ optionalRooms = (*span.Rooms)(nil)
	_ optionalRooms = (*localrooms.Rooms)(nil)
	_ optionalRooms = (*Router)(nil)
	_ optionalRooms = (*routing.Anywhere)(nil)

	_ localrooms.TokenTimer = (*room.Local)(nil)
	_ localrooms.TokenTimer = (*span.Rooms)(nil)

	_ room.RegionLister = (*localrooms.Rooms)(nil)
	_ room.RegionLister = (*Router)(nil)
)

// Rooms is all that can be done with rooms: what the HTTP layer calls.
type Rooms interface {
	room.Service
	room.PeerService
	room.ComponentService
}
