package cluster

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/fjord-media/fjord/cluster/internal/bus"
	"github.com/fjord-media/fjord/cluster/internal/erlangapi"
	"github.com/fjord-media/fjord/cluster/internal/fishjam"
	"github.com/fjord-media/fjord/cluster/internal/localrooms"
	"github.com/fjord-media/fjord/cluster/internal/members"
	"github.com/fjord-media/fjord/internal/wire/operations"
	"github.com/fjord-media/fjord/node"
	"github.com/fjord-media/fjord/room"
)

// serveAPI lets applications call the module Fjord.
func (c *Cluster) serveAPI(opts Options) {
	api := erlangapi.Serve(opts.Node, allRooms{c.router, opts.Signer}, c.group, c.log)
	c.api.Store(api)
	c.bus.Subscribe(func(n bus.Notification) {
		if n.Event != nil && !n.Quiet {
			api.Notify(n.Event, n.Origin)
		}
	})
}

// ServeOperations lets applications call all that REST does. ready returns why the node should get no calls.
func (c *Cluster) ServeOperations(runner operations.Runner, ready func() error) {
	if api := c.api.Load(); api != nil {
		api.Derive(runner, func() erlangapi.Status {
			return erlangapi.Status{
				Ready: ready() == nil, Address: c.router.address, ChosenIDs: !c.router.locator.namesOwner(), Members: slices.Sorted(maps.Keys(c.RespondingRuns())),
			}
		})
	}
}

// endSubscriptions reports a gap in the notifications to subscribers.
func (c *Cluster) endSubscriptions() {
	if api := c.api.Load(); api != nil {
		api.ReportGap()
	}
}

// stopAPI delivers the last notifications, such as the ends of this node's rooms, to subscribers.
func (c *Cluster) stopAPI(ctx context.Context) {
	if api := c.api.Load(); api != nil {
		ctx, cancel := context.WithTimeout(ctx, farewell+c.Margin())
		defer cancel()
		api.Stop(ctx)
	}
}

// allRooms reaches a room on any member, regardless of Routing. Routing exists to keep REST as it is in
// Fishjam, and these calls have no such history.
type allRooms struct {
	router *Router
	signer Signer // nil: none
}

// roomHost is the rooms of one node: this one's, or a Member.
type roomHost interface {
	Get(ctx context.Context, id room.ID) (room.Room, error)
}

func (a allRooms) Create(ctx context.Context, cfg room.Config) (room.Created, error) {
	return a.router.Create(ctx, cfg)
}

func (a allRooms) Get(ctx context.Context, id room.ID) (found room.Room, owner string, err error) {
	err = a.atOwner(ctx, id, func(host roomHost, server fishjam.Remote) (err error) {
		owner = server.Node
		found, err = host.Get(ctx, id)
		return err
	})
	return found, owner, err
}

func (a allRooms) Delete(ctx context.Context, id room.ID) error {
	return a.router.searching(true).Delete(ctx, id)
}

func (a allRooms) List(ctx context.Context) (map[string][]room.Room, error) {
	r := a.router
	lists, err := r.listByNode(ctx, r.everywhere(true))
	if err != nil {
		return nil, err
	}
	owners, all := map[room.ID]string{}, map[string][]room.Room{}
	for _, list := range lists {
		for _, x := range list.Rooms {
			owners[x.ID] = list.Node
		}
	}
	for _, x := range r.merge(ctx, lists) {
		name := cmp.Or(owners[x.ID], r.locator.replicaOwner(x.ID), r.self)
		all[name] = append(all[name], x)
	}
	return all, nil
}

func (a allRooms) RemovePeer(ctx context.Context, id room.ID, peer, reason string) error {
	return a.router.searching(true).RemovePeer(ctx, id, peer, reason)
}

func (a allRooms) AtOwner(ctx context.Context, id room.ID, do func(erlangapi.Owner) error) error {
	r := a.router
	return r.everywhere(true).at(ctx, id, func(name string) error {
		if name == r.self || r.members.Replicates(name) { // any spanning node serves the room
			return do(erlangapi.Owner{Node: r.self})
		}
		return do(erlangapi.Owner{Node: name, Fjord: r.remote(ctx, name).Fjord, Timeout: members.ForwardLimit + r.margin(name)})
	})
}

func (a allRooms) AddPeer(ctx context.Context, id room.ID, cfg room.PeerConfig, retry bool) (added erlangapi.Admission, err error) {
	if a.signer == nil {
		return added, localrooms.ErrNoSigner
	}
	err = a.atOwner(ctx, id, func(host roomHost, server fishjam.Remote) (err error) {
		if m, remote := host.(*members.Member); remote && retry && !server.Sessions {
			return erlangapi.ErrUnknownOutcome
		} else if remote {
			added, err = a.addRemotePeer(ctx, m, server, id, cfg)
		} else if added.Peer, err = a.router.local.AddPeer(ctx, id, cfg); err == nil {
			added.Address, added.Token = a.router.address, localrooms.PeerToken(a.signer, id, added.Peer.ID, cfg.Identity.Hidden)
		}
		return err
	})
	if address, spans := a.router.locator.peerAddress(id, cfg.Region); spans {
		added.Address = address
	}
	return added, err
}

// addRemotePeer has the room's node sign the token, because that node may have another key.
func (a allRooms) addRemotePeer(ctx context.Context, m *members.Member, server fishjam.Remote, id room.ID, cfg room.PeerConfig) (added erlangapi.Admission, err error) {
	if !server.Sessions { // it chooses the id itself
		cfg.GuestID = ""
	}
	if added.Address = m.Address(ctx); added.Address == "" {
		return added, fmt.Errorf("no address of %s: %w", server.Node, room.ErrUnreachable)
	}
	if added.Peer, err = m.AddPeer(ctx, id, cfg); err != nil {
		return added, err
	}
	added.Token, err = m.PeerToken(ctx, id, added.Peer.ID)
	if errors.Is(err, node.ErrUndef) { // an older release
		added.Token, err = a.signer.PeerToken(id, added.Peer.ID), nil
	}
	return added, err
}

// atOwner runs do with the node that has a room.
func (a allRooms) atOwner(ctx context.Context, id room.ID, do func(roomHost, fishjam.Remote) error) error {
	r := a.router
	return r.everywhere(true).at(ctx, id, func(name string) error {
		if name == r.self {
			return do(r.local, fishjam.Remote{Node: name})
		}
		server := r.remote(ctx, name)
		return do(r.client.MemberAt(server), server)
	})
}
