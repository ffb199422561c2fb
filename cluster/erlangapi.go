package cluster

import (
	"context"
	"maps"
	"slices"

	"github.com/fjord-media/fjord/cluster/internal/erlangapi"
	"github.com/fjord-media/fjord/cluster/internal/routing"
	"github.com/fjord-media/fjord/internal/wire/operations"
)

// serveAPI lets applications call the module Fjord.
func (c *Cluster) serveAPI(opts Options) {
	api := erlangapi.Serve(opts.Node, routing.NewAllRooms(c.routes, c.creator, opts.Signer), opts.Webhooks, c.group, c.log)
	c.api.Store(api)
	c.bus.Subscribe(func(n Notification) {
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
				Ready: ready() == nil, Address: c.address, ChosenIDs: !c.routes.Locator().NamesOwner(), Members: slices.Sorted(maps.Keys(c.RespondingRuns())),
			}
		})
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
