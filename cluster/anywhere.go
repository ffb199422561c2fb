package cluster

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/fjord-media/fjord/cluster/internal/members"
	"github.com/fjord-media/fjord/cluster/internal/tunnel"
	"github.com/fjord-media/fjord/internal/rules/admit"
	"github.com/fjord-media/fjord/room"
)

// anywhere finds the rooms of all Fjord nodes, whatever the routing mode.
type anywhere struct {
	*forwarder
	router   *Router
	tunnels  *tunnel.Service
	spanning *spanning // nil: rooms do not span nodes
}

// searching forwards to the rooms of all Fjord nodes, or of all media servers.
func (r *Router) searching(toFishjam bool) *forwarder {
	search := r.forwarder
	search.locator = r.everywhere(toFishjam)
	return &search
}

func newAnywhere(r *Router) *anywhere {
	return &anywhere{forwarder: r.searching(false), router: r, tunnels: tunnel.New(tunnel.Options{
		Self: r.self, Join: r.local.Join, Group: r.group,
		Ask: func(ctx context.Context, name string, request []byte) ([]byte, error) {
			return r.client.AskNode(ctx, name, tunnel.Request, request)
		},
	})}
}

// Anywhere is Service for join tokens: it finds a room on any Fjord node, also without request
// routing, and its Join takes a websocket to that node.
func (c *Cluster) Anywhere() Rooms {
	if c.node == nil {
		return c.local
	}
	return c.anywhere
}

// withTunnels adds the request that serves tunnels.
func (a *anywhere) withTunnels(others members.Handlers) members.Handlers {
	all := members.Handlers{tunnel.Request: a.tunnels.Handle}
	maps.Copy(all, others)
	return all
}

func (a *anywhere) Create(ctx context.Context, cfg room.Config) (room.Created, error) {
	return a.router.Create(ctx, cfg)
}

func (a *anywhere) List(ctx context.Context) ([]room.Room, error) {
	return a.router.list(ctx, a.locator)
}

// AddPeer reads this node's replica for a client that reconnects, because the room's owner may be
// the node that the client has just lost.
func (a *anywhere) AddPeer(ctx context.Context, id room.ID, cfg room.PeerConfig) (room.Peer, error) {
	if cfg.Step == admit.Find || cfg.GuestID != "" {
		lookup := cfg
		lookup.Step = admit.Find
		p, err := a.local.AddPeer(ctx, id, lookup)
		if err == nil && (cfg.Step == admit.Find || p.Status == room.Connected) {
			return p, nil
		}
	}
	return a.forwarder.AddPeer(ctx, id, cfg)
}

func (a *anywhere) Join(ctx context.Context, id room.ID, peer string, sink room.PeerSink) (session room.PeerSession, err error) {
	err = a.locator.at(ctx, id, func(name string) (err error) {
		session, err = a.joinAt(ctx, name, id, peer, sink)
		return err
	})
	return session, err
}

// AwaitOlderNodes implements roomtype.AwaitOlderNodes.
func (a *anywhere) AwaitOlderNodes() {
	if a.spanning != nil {
		a.spanning.Rooms.AwaitOlderNodes()
	}
}

func (a *anywhere) joinAt(ctx context.Context, name string, id room.ID, peer string, sink room.PeerSink) (room.PeerSession, error) {
	if name == a.self || a.router.members.Replicates(name) {
		return a.local.Join(ctx, id, peer, sink)
	}
	if dialect := room.ClientOf(sink).NeededDialect(); dialect != "" {
		a.remote(ctx, name) // probes a new member
		if !slices.Contains(a.router.members.Get(name).Info.Dialects, dialect) {
			return nil, fmt.Errorf("room %s on %s: %w", id, name, admit.ErrNoDialect)
		}
	}
	if admit.TicketOf(sink).Expired && !a.remote(ctx, name).Sessions { // that node would not check the ticket
		return nil, admit.ErrNoSession
	}
	session, err := a.tunnels.Join(ctx, name, id, peer, sink)
	if errors.Is(err, members.ErrUnknownRequest) {
		return nil, fmt.Errorf("room %s on %s: %w", id, name, room.ErrNoIdentities)
	}
	return session, err
}

// NodeOf finds the other node that has a room which does not span nodes, and its FJ_HOST.
func (c *Cluster) NodeOf(ctx context.Context, id room.ID) (name, address string, found bool) {
	if c.node == nil || len(id) > room.MaxID || c.local.Has(id) {
		return "", "", false
	}
	ctx, cancel := context.WithTimeout(ctx, 2*(members.FindLimit+c.Margin()))
	defer cancel()
	if name, found = c.router.directory.Hint(ctx, id); !found || name == c.router.self {
		return "", "", false
	}
	address, err := c.router.client.PeerAddress(ctx, c.router.client.RemoteOf(ctx, name))
	return name, address, err == nil
}
