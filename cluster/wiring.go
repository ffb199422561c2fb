package cluster

import (
	"cmp"
	"context"
	"maps"
	"time"

	"github.com/fjord-media/fjord/cluster/internal/absence"
	"github.com/fjord-media/fjord/cluster/internal/bus"
	"github.com/fjord-media/fjord/cluster/internal/command"
	"github.com/fjord-media/fjord/cluster/internal/cordon"
	"github.com/fjord-media/fjord/cluster/internal/cordonsync"
	"github.com/fjord-media/fjord/cluster/internal/creation"
	"github.com/fjord-media/fjord/cluster/internal/directory"
	"github.com/fjord-media/fjord/cluster/internal/failover"
	"github.com/fjord-media/fjord/cluster/internal/fishjam"
	"github.com/fjord-media/fjord/cluster/internal/gateway"
	"github.com/fjord-media/fjord/cluster/internal/localrooms"
	"github.com/fjord-media/fjord/cluster/internal/members"
	"github.com/fjord-media/fjord/cluster/internal/mesh"
	"github.com/fjord-media/fjord/cluster/internal/nodeadmin"
	"github.com/fjord-media/fjord/cluster/internal/placement"
	"github.com/fjord-media/fjord/cluster/internal/remoterooms"
	"github.com/fjord-media/fjord/cluster/internal/roomid"
	"github.com/fjord-media/fjord/cluster/internal/roomserver"
	"github.com/fjord-media/fjord/cluster/internal/routing"
	"github.com/fjord-media/fjord/cluster/internal/saturation"
	"github.com/fjord-media/fjord/cluster/internal/span"
	"github.com/fjord-media/fjord/cluster/internal/tunnel"
	"github.com/fjord-media/fjord/internal/base/logx"
	"github.com/fjord-media/fjord/internal/base/unexported"
	"github.com/fjord-media/fjord/internal/wire/mediaload"
	"github.com/fjord-media/fjord/node"
	"github.com/fjord-media/fjord/node/dist"
	"github.com/fjord-media/fjord/room"
)

// distribute makes what a standalone node does not have: the way to other nodes' rooms,
// and the answers to their calls.
func (c *Cluster) distribute(opts Options) error {
	c.noteReturn(c.node.Name())
	c.links, c.visibility = mesh.NewLinks(c.log, opts.Topology), visibilityOf(opts)
	c.gateway = gateway.New(c.node, c.system, c.log)
	c.exploration = exploration{began: time.Now(), strategies: len(opts.Strategies)}
	if err := c.makeParts(opts, c.measureResources(opts)); err != nil {
		return err
	}
	c.admin = &nodeadmin.Admin{
		Self: c.node.Name(), Links: c.links, Peers: c.Peers, Members: c.members, Local: c.local, Cordons: c.cordonSync, Usages: c.creator.UsageOfAll,
	}

	served := c.routes.ServedRooms()
	c.server = fishjam.Serve(c.node, &roomserver.Handler{
		Arbiter: c.ids, Local: c.local, Served: served, Members: c.members, Custom: c.custom, Routes: c.routes, Creator: c.creator,
		Signer: opts.Signer, Requests: c.handlers(served, opts.Questions), Ready: c.ready, Log: c.log,
		Advertised: fishjam.Info{
			Version: opts.Version, Address: opts.Address, Region: opts.region(), Keys: opts.Keys, Dialects: opts.Dialects,
			Lives: true, Identities: true, Agents: true, Sessions: true, Commands: true, Revokes: true, Stores: opts.Store != nil, Spans: opts.Spanning != nil,
		},
	}, gateway.AnyPid(c.gateway), c.log)

	c.bus.Connect(c.node.Name(), c.local.Note, c.reports.Outward())
	if c.pubsub != nil {
		c.pubsub.Listen(incoming{c})
	}
	return nil
}

// makeParts constructs the packages below internal, each from those before it.
func (c *Cluster) makeParts(opts Options, resources func() placement.Resources) (err error) {
	self, limits, trouble := c.node.Name(), creation.DeadlinesFor(opts.UsageLimit), logx.NewRepeats(c.log)

	c.members = members.NewView(opts.Grace, opts.Spanning != nil)
	c.members.MeasureRecentWith(func(name string) time.Duration {
		path := c.node.LinkPath(name)
		return path.RTT + path.RTTVariation
	})
	c.members.MeasureWith(func(name string) time.Duration { return c.node.LinkPath(name).BaseRTT() })
	c.client = members.NewClient(c.node, c.members, c.group, c.log)
	c.others = remoterooms.NewTable(c.members, opts.Grace, c.bus)

	spanning, err := c.hostRooms(opts, resources)
	if err != nil {
		return err
	}

	c.directory = &directory.Directory{Self: self, Client: c.client, Members: c.members, Others: c.others, Has: c.local.Has, Trouble: trouble}
	c.custom = roomid.NewCustom(c.local.Has)
	c.ids = roomid.New(roomid.Options{
		Self: self, Client: c.client, Members: c.members, Directory: c.directory, ClaimLimit: limits.Claim, ReserveLimit: limits.Reserve, Group: c.group, Log: c.log,
	})

	c.copies = absence.NewCopies(opts.Store)
	if rooms, ok := opts.Local.(*room.Local); ok && spanning == nil { // the replica has tombstones of its own
		c.absence, err = absence.New(absence.Options{
			Self: self, Rooms: rooms, Copies: c.copies, Custom: c.custom, Revoke: opts.Revoke,
			Members: c.members, Client: c.client, Directory: c.directory, Group: c.group, Log: c.log, Trouble: trouble,
		})
		if err != nil {
			return err
		}
	}

	if err := c.startNotifications(opts, limits.Usage); err != nil {
		return err
	}
	c.watcher = &remoterooms.Watcher{
		Self: self, Table: c.others, Members: c.members, Client: c.client, Resender: c.resending, PubSub: c.pubsub,
		Webhooks: failover.NewWebhooks(opts.Orphan), Created: c.absence.Announced, Listed: c.absence.Listed, Group: c.group, Log: c.log,
	}
	c.watcher.Webhooks.WithoutURL = opts.OrphanWithoutWebhook
	c.watcher.Subscribe()

	c.routes = routing.New(routing.Options{
		Self: self, Address: opts.Address, Mode: opts.Routing, Span: spanning, Absence: c.absence,
		Local: c.local, Custom: c.custom, Members: c.members, Client: c.client, Directory: c.directory,
	})
	c.cordonSync = &cordonsync.Syncer{Store: c.cordons, Members: c.members, Client: c.client, Occupied: c.routes.Locator().Occupied, Group: c.group}
	c.creator = creation.New(creation.Options{
		Self: self, Limits: limits, PlainRule: opts.PlainRule, Local: c.local, Members: c.members, Client: c.client, Directory: c.directory,
		IDs: c.ids, Custom: c.custom, Cordons: c.cordonSync, Routes: c.routes, Announced: c.bus.Announced, ReportLost: c.watcher.ReportLost,
		Group: c.group, Log: c.log, Trouble: trouble,
	})
	c.router = &Router{c.routes.Forwarder, c.routes, c.creator}
	c.anywhere = routing.NewAnywhere(c.routes, c.creator, c.group)
	c.client.Subscribe(probeObserver{c})
	return nil
}

// hostRooms makes the rooms of a distributed node. The span.Service is nil unless they span nodes.
func (c *Cluster) hostRooms(opts Options, resources func() placement.Resources) (*span.Service, error) {
	local := opts.localOptions()
	local.Resources, local.Unreachable = resources, opts.Unreachable
	local.Cordoned = func() bool { return c.cordons.Has(c.node.Name()) }
	if opts.Spanning == nil {
		c.local = localrooms.New(local)
		return nil, nil
	}

	s, err := c.startSpanning(opts, c.members, resources)
	if err != nil {
		return nil, err
	}
	local.Local, local.Starting = s.Rooms, func() bool { return !s.Startup().Ready() }
	c.local = localrooms.New(local)
	c.bus.Divert(s.Event)
	return s, nil
}

// handlers are all requests that this node serves for other Fjord nodes.
func (c *Cluster) handlers(served routing.ServedRooms, ofProgram Questions) Questions {
	all := Questions{tunnel.Request: c.anywhere.Tunnels.Handle, command.Request: roomserver.ServeCommands(served)}
	for _, part := range []Questions{c.cordonSync.Handlers(), c.local.Handlers(), c.resending.Handlers(), c.absence.Handlers(), c.copies.Handlers(), ofProgram} {
		maps.Copy(all, part)
	}
	return all
}

// startNotifications joins the PubSub of the other nodes. Nothing is received before its Listen.
func (c *Cluster) startNotifications(opts Options, flushLimit time.Duration) (err error) {
	if opts.Node != nil {
		if c.pubsub, err = fishjam.StartPubSub(opts.Node, !opts.NoConnectAll, c.members.AllMaybeFjord, c.log); err != nil {
			return err
		}
	}
	c.reports = &bus.Reports{Bus: c.bus.Bus, PubSub: c.pubsub, Metrics: opts.Metrics, Listening: opts.Listening}
	c.resending = bus.NewResender(bus.ResenderOptions{
		Self: c.node.Name(), Members: c.members, Client: c.client, Bus: c.bus, PubSub: c.pubsub, Group: c.group, Log: c.log,
		Spans: opts.Spanning != nil, FlushLimit: flushLimit,
		Gap: func(lost bool) {
			c.endSubscriptions()
			if lost && opts.Missed != nil {
				opts.Missed()
			}
		},
	})
	if c.pubsub != nil {
		c.pubsub.ReadsIdentities = func(name string) bool { return c.members.Get(name).Identities }
		c.pubsub.Numbering, c.pubsub.Replicas = c.resending.Source, c.resending.Replicas
		c.pubsub.SendsReasons = opts.DisconnectReasons
		c.absence.OnMoved(func(owner string, id room.ID) { c.pubsub.TellRoomsMoved(c.members.AllFjord(), owner, []room.ID{id}) })
	}
	return nil
}

func (c *Cluster) measureResources(opts Options) func() placement.Resources {
	watcher := &saturation.Watcher{Media: unexported.Of[mediaload.Source](opts.mediaLoad), Log: c.log, Standalone: c.node == nil}
	return localrooms.MeasureResources(c.group, watcher, opts.Limits.ForwardedTracks)
}

// localOptions are those that apply with and without distribution.
func (o Options) localOptions() localrooms.Options {
	return localrooms.Options{
		Local: o.Local, Limits: o.Limits, Revoke: o.Revoke, Decide: o.Decide, WebhookURL: o.WebhookURL, Address: o.Address, Region: o.region(),
		Stores: o.Store != nil, Unwritable: func() bool { return o.Store.Unwritable() != nil },
	}
}

func (o Options) region() string {
	if o.Spanning != nil {
		return cmp.Or(o.Region, o.Spanning.Region)
	}
	return o.Region
}

// probeObserver states what follows a probe, in its order.
type probeObserver struct{ *Cluster }

func (c probeObserver) FoundFjord(ctx context.Context, name string) { c.cordonSync.Fetch(ctx, name) }

func (c probeObserver) Probed(ctx context.Context, server fishjam.Remote, info fishjam.Info) {
	name := server.Node
	c.resending.Probed(ctx, name, server.Fjord)
	switch {
	case !server.Fjord:
		c.watcher.FetchRooms(ctx, server)
	case !c.members.Replicates(name): // the replica has its rooms, and merges duplicates
		c.absence.Exchange(ctx, name, info)
		c.watcher.FetchRooms(ctx, server)
		c.ids.ReportTwins(ctx, name)
	}
	c.creator.DeleteStaleRooms(name)
}

func (c probeObserver) Recovered(ctx context.Context, name string) {
	if c.absence != nil {
		c.absence.ExchangeAgain(ctx, name)
	}
}

// openCordons ignores the file on a standalone node, which has no name that a cordon could match.
func openCordons(opts Options, clustered bool) *cordon.Store {
	if !clustered {
		opts.CordonFile = ""
	}
	return cordon.Open(opts.CordonFile, opts.Logger)
}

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
