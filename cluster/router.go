package cluster

import (
	"context"

	"github.com/fjord-media/fjord/cluster/internal/creation"
	"github.com/fjord-media/fjord/cluster/internal/routing"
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

// Create places a room. Config.RoomID "" means a server-made id; then members
// that fail are passed over. room.ErrExists when a client-given id is in use on
// a media server; room.ErrUnreachable when the chosen member did not answer in
// time or nobody is left.
func (r *Router) Create(ctx context.Context, cfg room.Config) (room.Created, error) {
	return r.creator.Create(ctx, cfg)
}

// List reads all rooms: of this node, or with routing of all members. room.ErrUnreachable
// if the list would be incomplete.
func (r *Router) List(ctx context.Context) ([]room.Room, error) { return r.routes.List(ctx) }

// Regions implements room.RegionLister.
func (r *Router) Regions() []string { return r.routes.Regions() }
