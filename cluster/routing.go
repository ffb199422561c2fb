package cluster

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"time"

	"github.com/fjord-media/fjord/cluster/internal/fishjam"
	"github.com/fjord-media/fjord/room"
)

// Routing is how requests about a room find it.
type Routing int

// The ways of routing.
const (
	// RouteNone: a room is found on its own node only, as in Fishjam 0.6.3.
	RouteNone Routing = iota
	// RouteByID: room ids end with the owner's name, as in Fishjam's main branch
	// with FJ_FEATURE_FLAG_REQUEST_ROUTING_ENABLED. Clients cannot choose ids.
	RouteByID
	// RouteTransparent: every Fjord node answers for the rooms of all Fjord
	// nodes, whatever their ids.
	RouteTransparent
)

// findLimit bounds the question who has a room, forwardLimit a request that is
// passed on (the original's own limit).
const (
	findLimit    = 500 * time.Millisecond
	forwardLimit = 5 * time.Second
)

// owner finds the node that has a room: this one, or another member.
// room.ErrInvalidID, room.ErrNotFound.
func (r *Router) owner(ctx context.Context, id room.ID) (string, error) {
	if r.spanning != nil {
		if name, exists := r.spanning.Owner(ctx, id); exists {
			return name, nil
		}
	}
	if r.routing == RouteNone || r.local.Has(id) {
		return r.self, nil
	}
	if r.routing == RouteTransparent {
		return r.search(ctx, id), nil
	}
	name, ok := fishjam.NodeOfID(id)
	switch {
	case !ok:
		return "", fmt.Errorf("room %s: %w", id, room.ErrInvalidID)
	case name == r.self:
		return name, nil
	}
	if _, linked := r.members.find(name); !linked {
		return "", fmt.Errorf("room %s: node %s: %w", id, name, room.ErrNotFound)
	}
	return name, nil
}

// search asks where a room is: first the node from which its events came, then
// all Fjord members. It is this node, whose answer is that there is no such
// room, when nobody has it.
func (r *Router) search(ctx context.Context, id room.ID) string {
	ctx, cancel := context.WithTimeout(ctx, findLimit)
	defer cancel()
	if name, ok := r.others.Owner(id); ok {
		if a := r.client.Have(ctx, []string{name}, id); a[0].Value {
			return name
		}
	}
	for _, a := range r.client.Have(ctx, r.members.availableMaybeFjord(time.Now()), id) {
		switch {
		case a.Value:
			return a.Node
		case errors.Is(a.Err, context.DeadlineExceeded):
			r.members.missed(a.Node, time.Now())
		}
	}
	return r.self
}

// routed runs an operation where the room is: local on this node, or remote for another.
func routed[T any](ctx context.Context, r *Router, id room.ID, local func() (T, error), remote func(context.Context, fishjam.Remote) (T, error)) (T, error) {
	var none T
	name, err := r.owner(ctx, id)
	if err != nil {
		return none, err
	}
	if name == r.self {
		return local()
	}
	ctx, cancel := context.WithTimeout(ctx, forwardLimit)
	defer cancel()
	value, err := remote(ctx, r.remote(ctx, name))
	if err != nil {
		return none, fmt.Errorf("room %s on %s: %w", id, name, err)
	}
	return value, nil
}

// remote is how to talk to a node. One whose link has just gone fails when it is called.
func (r *Router) remote(ctx context.Context, name string) fishjam.Remote {
	r.awaitProbes(ctx, func(x *member) bool { return x.Node == name })
	if to, linked := r.members.find(name); linked {
		return to
	}
	return fishjam.Remote{Node: name, Dialect: fishjam.Main}
}

// routedError is routed for operations without a result.
func routedError(ctx context.Context, r *Router, id room.ID, local func() error, remote func(context.Context, fishjam.Remote) error) error {
	_, err := routed(ctx, r, id, func() (struct{}, error) { return struct{}{}, local() },
		func(ctx context.Context, on fishjam.Remote) (struct{}, error) { return struct{}{}, remote(ctx, on) })
	return err
}

// Get reads a room.
func (r *Router) Get(ctx context.Context, id room.ID) (room.Room, error) {
	return routed(ctx, r, id, func() (room.Room, error) { return r.local.Get(ctx, id) },
		func(ctx context.Context, on fishjam.Remote) (room.Room, error) { return r.client.Get(ctx, on, id) })
}

// Life implements room.Lives.
func (r *Router) Life(ctx context.Context, id room.ID) (int64, error) {
	return routed(ctx, r, id, func() (int64, error) { return r.local.Life(ctx, id) },
		func(ctx context.Context, on fishjam.Remote) (int64, error) { return r.client.Life(ctx, on, id) })
}

// List reads all rooms: of this node, or with routing of all members that
// answer.
func (r *Router) List(ctx context.Context) ([]room.Room, error) {
	rooms, err := r.local.List(ctx)
	if err != nil || r.routing == RouteNone {
		return rooms, err
	}
	return append(rooms, r.listOthers(ctx)...), nil
}

// listOthers reads the rooms of the members that take part in routing. Who does
// not answer is missing, as in the original.
func (r *Router) listOthers(ctx context.Context) []room.Room {
	ctx, cancel := context.WithTimeout(ctx, forwardLimit)
	defer cancel()
	now := time.Now()
	r.awaitProbes(ctx, func(x *member) bool { return x.server && !x.Fjord && x.available(now) })
	var asked []fishjam.Remote
	for _, c := range r.members.candidates(now) {
		if c.Fjord || r.routing == RouteByID && c.Dialect == fishjam.Main {
			asked = append(asked, c.Remote)
		}
	}
	var rooms []room.Room
	for _, a := range r.client.Lists(ctx, asked) {
		if a.Err != nil {
			r.memberFailed(slog.LevelWarn, "rooms of a member are missing in the list", a.Node, a.Err)
			continue
		}
		rooms = append(rooms, a.Value...)
	}
	return rooms
}

// Delete ends a room.
func (r *Router) Delete(ctx context.Context, id room.ID) error {
	return routedError(ctx, r, id, func() error { return r.local.Delete(ctx, id) },
		func(ctx context.Context, on fishjam.Remote) error { return r.client.Delete(ctx, on, id) })
}

// AddPeer adds a peer to a room.
func (r *Router) AddPeer(ctx context.Context, id room.ID, cfg room.PeerConfig) (room.Peer, error) {
	added, err := r.AddPeerAt(ctx, id, cfg)
	return added.Peer, err
}

// AddPeerAt adds a peer to a room and says where it connects. That is "" when the peer's
// node does not tell.
func (r *Router) AddPeerAt(ctx context.Context, id room.ID, cfg room.PeerConfig) (room.AddedPeer, error) {
	added, err := routed(ctx, r, id, func() (room.AddedPeer, error) {
		p, err := r.local.AddPeer(ctx, id, cfg)
		return room.AddedPeer{Peer: p, Address: r.address}, err
	}, func(ctx context.Context, on fishjam.Remote) (room.AddedPeer, error) {
		if cfg.Life != 0 && !on.Lives && !r.spanning.continues(id, cfg.Life) {
			return room.AddedPeer{}, room.ErrNotFound // that node would ignore the life
		}
		p, err := r.client.AddPeer(ctx, on, id, cfg)
		if err != nil {
			return room.AddedPeer{}, err
		}
		address, _ := r.client.PeerAddress(ctx, on)
		return room.AddedPeer{Peer: p, Address: address}, nil
	})
	if address, spans := r.spanning.peerAddress(id); spans && err == nil {
		added.Address = address
	}
	return added, err
}

// DeletePeer removes a peer.
func (r *Router) DeletePeer(ctx context.Context, id room.ID, peer string) error {
	return r.RemovePeer(ctx, id, peer, "")
}

// RemovePeer removes a peer with a reason that its client is told. Nodes other than Fjord's
// remove it without.
func (r *Router) RemovePeer(ctx context.Context, id room.ID, peer, reason string) error {
	return routedError(ctx, r, id, func() error { return room.RemovePeer(ctx, r.local, id, peer, reason) },
		func(ctx context.Context, on fishjam.Remote) error {
			return r.client.RemovePeer(ctx, on, id, peer, reason)
		})
}

// Moderate implements room.Moderator.
func (r *Router) Moderate(ctx context.Context, id room.ID, action room.Action) error {
	return routedError(ctx, r, id, func() error { return room.Moderate(ctx, r.local, id, action) },
		func(ctx context.Context, on fishjam.Remote) error { return r.client.Moderate(ctx, on, id, action) })
}

// Join connects a peer's socket. Unless rooms span, the room must live on this node, whose
// address the client was given.
func (r *Router) Join(ctx context.Context, id room.ID, peer string, sink room.PeerSink) (room.PeerSession, error) {
	return r.local.Join(ctx, id, peer, sink)
}

// AddComponent adds a component to a room.
func (r *Router) AddComponent(ctx context.Context, id room.ID, cfg room.ComponentConfig) (room.Component, error) {
	return routed(ctx, r, id, func() (room.Component, error) { return r.local.AddComponent(ctx, id, cfg) },
		func(ctx context.Context, on fishjam.Remote) (room.Component, error) {
			return r.client.AddComponent(ctx, on, id, cfg)
		})
}

// DeleteComponent removes a component.
func (r *Router) DeleteComponent(ctx context.Context, id room.ID, component string) error {
	return routedError(ctx, r, id, func() error { return r.local.DeleteComponent(ctx, id, component) },
		func(ctx context.Context, on fishjam.Remote) error {
			return r.client.DeleteComponent(ctx, on, id, component)
		})
}

// Subscribe has a component take tracks of others.
func (r *Router) Subscribe(ctx context.Context, id room.ID, component string, origins []string) error {
	return routedError(ctx, r, id, func() error { return r.local.Subscribe(ctx, id, component, origins) },
		func(ctx context.Context, on fishjam.Remote) error {
			return r.client.Subscribe(ctx, on, id, component, origins)
		})
}

// Dial has a SIP component call.
func (r *Router) Dial(ctx context.Context, id room.ID, component, phoneNumber string) error {
	return routedError(ctx, r, id, func() error { return r.local.Dial(ctx, id, component, phoneNumber) },
		func(ctx context.Context, on fishjam.Remote) error {
			return r.client.Dial(ctx, on, id, component, phoneNumber)
		})
}

// EndCall ends a SIP component's call.
func (r *Router) EndCall(ctx context.Context, id room.ID, component string) error {
	return routedError(ctx, r, id, func() error { return r.local.EndCall(ctx, id, component) },
		func(ctx context.Context, on fishjam.Remote) error { return r.client.EndCall(ctx, on, id, component) })
}

// Elsewhere is the FJ_HOST of the other node that has a room; false when the room
// is here, or nobody is known to have it. It is meant for requests that anybody
// can make: the cluster is not searched. room.ErrInvalidID, room.ErrNotFound,
// room.ErrUnreachable.
func (r *Router) Elsewhere(ctx context.Context, id room.ID) (address string, elsewhere bool, err error) {
	name, known := r.self, true
	switch {
	case r.local.Has(id):
		if r.spanning != nil {
			name = cmp.Or(r.spanning.Home(id), r.self)
		}
	case r.routing == RouteByID:
		name, err = r.owner(ctx, id)
	case r.routing == RouteTransparent:
		name, known = r.others.Owner(id)
	}
	if err != nil || !known || name == r.self {
		return "", false, err
	}
	ctx, cancel := context.WithTimeout(ctx, forwardLimit)
	defer cancel()
	if address, err = r.client.PeerAddress(ctx, r.remote(ctx, name)); err != nil {
		return "", false, fmt.Errorf("room %s on %s: %w", id, name, err)
	}
	return address, true, nil
}

// Address is the FJ_HOST of the node that has a room: where its peers connect.
func (r *Router) Address(ctx context.Context, id room.ID) (string, error) {
	if address, spans := r.spanning.peerAddress(id); spans {
		return address, nil
	}
	return routed(ctx, r, id, func() (string, error) { return r.address, nil },
		func(ctx context.Context, on fishjam.Remote) (string, error) { return r.client.PeerAddress(ctx, on) })
}
