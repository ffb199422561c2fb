package cluster

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"time"

	"github.com/fjord-media/fjord/cluster/internal/absence"
	"github.com/fjord-media/fjord/cluster/internal/bus"
	"github.com/fjord-media/fjord/cluster/internal/cordon"
	"github.com/fjord-media/fjord/cluster/internal/cordonsync"
	"github.com/fjord-media/fjord/cluster/internal/directory"
	"github.com/fjord-media/fjord/cluster/internal/fishjam"
	"github.com/fjord-media/fjord/cluster/internal/localrooms"
	"github.com/fjord-media/fjord/cluster/internal/members"
	"github.com/fjord-media/fjord/cluster/internal/placement"
	"github.com/fjord-media/fjord/cluster/internal/remoterooms"
	"github.com/fjord-media/fjord/cluster/internal/roomid"
	"github.com/fjord-media/fjord/cluster/internal/routing"
	"github.com/fjord-media/fjord/cluster/internal/span"
	"github.com/fjord-media/fjord/internal/base/logx"
	"github.com/fjord-media/fjord/internal/base/run"
	"github.com/fjord-media/fjord/room"
)

// Deadlines of a creation on a LAN, by default. Whatever members do, Create answers within
// totalLimit, which leaves the HTTP layer a tenth of its 1.5 s.
const (
	createLimit = 800 * time.Millisecond
	totalLimit  = 1400 * time.Millisecond
	// localReserve is kept back for a creation on this node when all else has
	// failed; with less than minAttempt before that no other member is tried.
	localReserve = 100 * time.Millisecond
	minAttempt   = 50 * time.Millisecond
	// createReserve is kept for creating the room after waiting for a slow member.
	createReserve = 700 * time.Millisecond
)

// deadlines are the timeouts of a creation.
type deadlines struct {
	usage  time.Duration // of the question for usage
	slow   time.Duration // of the same for members that are known to be slow
	create time.Duration // of one attempt on another member
	total  time.Duration

	claim   time.Duration // of an arbiter's request to the members
	reserve time.Duration // of the request to the arbiter, which includes that
}

// deadlinesFor derives all timeouts from that of the question for usage. With a longer one
// the whole may take three times as long, the HTTP layer's share included.
func deadlinesFor(usage time.Duration) deadlines {
	if usage <= 0 {
		usage = members.UsageLimit
	}
	total := max(totalLimit, 3*usage-localReserve)
	return deadlines{
		usage:  usage,
		slow:   max(usage, min(2*usage, total-createReserve)),
		create: max(createLimit, usage*8/5),
		total:  total,

		claim:   max(usage, members.UsageLimit) * 3 / 5,
		reserve: max(usage, members.UsageLimit) * 9 / 10,
	}
}

type forwarder = routing.Forwarder

// Router is the rooms of the whole cluster: it creates rooms on the member with
// the least load, and passes other requests on as Routing says.
type Router struct {
	forwarder
	routes        *routing.Router
	self          string
	local         *localrooms.Rooms
	client        *members.Client
	limits        deadlines
	others        *remoterooms.Table
	resending     *bus.Resender // nil without a Cluster
	waitAnnounced func()        // waits until the other nodes are notified of a new room
	watcher       *remoterooms.Watcher
	members       *members.View
	cordons       *cordonsync.Syncer
	balancer      *placement.Balancer
	directory     *directory.Directory
	ids           *roomid.Arbiter
	custom        *roomid.Custom
	stale         *staleRooms
	absence       *absence.Reconciler // nil: rooms span, or are not a room.Local's
	usagePolls    usagePolls
	group         *run.Group
	log           *slog.Logger
	trouble       *logx.Repeats // with members
}

var _ Rooms = (*Router)(nil)

// routerParts are what a Router shares with the rest of its Cluster.
type routerParts struct {
	local     *localrooms.Rooms
	client    *members.Client
	members   *members.View
	others    *remoterooms.Table
	resending *bus.Resender
	cordons   *cordon.Store
	spanning  *span.Service // nil: a room is on one node
	copies    *absence.Copies
	announced func()
	group     *run.Group
}

// newRouter makes a Router with all that it owns.
func newRouter(n erlang, p routerParts, opts Options) (*Router, error) {
	client, local, limits := p.client, p.local, deadlinesFor(opts.UsageLimit)
	trouble := logx.NewRepeats(opts.Logger)
	rooms := &directory.Directory{Self: n.Name(), Client: client, Members: p.members, Others: p.others, Has: local.Has, Trouble: trouble}
	r := &Router{
		self: n.Name(), local: local, client: client, limits: limits, others: p.others, resending: p.resending, waitAnnounced: p.announced, members: p.members,
		balancer: placement.New(n.Name(), opts.PlainRule, local.Usage, limits.total),
		ids: roomid.New(roomid.Options{
			Self: n.Name(), Client: client, Members: p.members, Directory: rooms, ClaimLimit: limits.claim, ReserveLimit: limits.reserve, Group: p.group, Log: opts.Logger,
		}),
		custom: roomid.NewCustom(local.Has), stale: newStaleRooms(), group: p.group, log: opts.Logger, trouble: trouble, directory: rooms,
	}
	if local, ok := opts.Local.(*room.Local); ok && opts.Spanning == nil { // the replica has tombstones of its own
		var err error
		r.absence, err = absence.New(absence.Options{
			Self: n.Name(), Rooms: local, Copies: p.copies, Custom: r.custom, Revoke: opts.Revoke,
			Members: p.members, Client: client, Directory: rooms, Group: p.group, Log: opts.Logger, Trouble: trouble,
		})
		if err != nil {
			return nil, err
		}
	}
	r.routes = routing.New(routing.Options{
		Self: n.Name(), Address: opts.Address, Mode: opts.Routing, Span: p.spanning, Absence: r.absence,
		Local: local, Custom: r.custom, Members: p.members, Client: client, Directory: rooms,
	})
	r.forwarder = r.routes.Forwarder
	r.cordons = &cordonsync.Syncer{Store: p.cordons, Members: p.members, Client: client, Occupied: r.routes.Locator().Occupied, Group: p.group}
	client.Subscribe(probeObserver{r})
	return r, nil
}

// Create places a room. Config.RoomID "" means a server-made id; then members
// that fail are passed over. room.ErrExists when a client-given id is in use on
// a media server; room.ErrUnreachable when the chosen member did not answer in
// time or nobody is left.
func (r *Router) Create(ctx context.Context, cfg room.Config) (room.Created, error) {
	created, err := r.createNew(ctx, cfg, nil)
	if !errors.Is(err, room.ErrExists) || cfg.RoomID == "" {
		return created, err
	}
	known := r.local.Has(cfg.RoomID)
	if !known && !r.members.AnyStores() { // only a restored room can be recreated
		return created, err
	}
	created, err = r.routes.Recreate(ctx, cfg)
	// A spanning room that was stored only for its deletions ends when a node takes it over.
	if errors.Is(err, room.ErrExists) && known && !r.local.Has(cfg.RoomID) {
		return r.createNew(ctx, cfg, nil)
	}
	return created, err
}

func (r *Router) createNew(ctx context.Context, cfg room.Config, token tokenCheck) (room.Created, error) {
	if err := r.routes.Locator().Ready(ctx); err != nil {
		return room.Created{}, err
	}
	if r.routes.Locator().NamesOwner() && cfg.Dialect == "" {
		cfg.RoomID = "" // ids end with their owner's name, so the server makes them
	}
	if cfg.RoomID != "" && r.directory.Rejoining.Load() {
		return room.Created{}, room.ErrCatchingUp
	}
	asked := r.members.Candidates(time.Now())
	if len(asked) == 0 && r.cordons.Has(r.self) {
		return room.Created{}, r.noNodeLeft()
	}
	if cfg.RoomID != "" && r.local.Has(cfg.RoomID) {
		return r.existing(ctx, cfg)
	}
	if len(asked) == 0 {
		return r.createAlone(ctx, cfg, token)
	}
	ctx, cancel := context.WithTimeout(ctx, r.limits.total+extraWait(cfg)+5*r.members.MaxMargin()) // two arbiters, then the owner
	defer cancel()
	return r.place(ctx, cfg, asked, token)
}

// createAlone creates a room while no other member is available for placement. A member that is
// excluded from placement may still have the id.
func (r *Router) createAlone(ctx context.Context, cfg room.Config, token tokenCheck) (room.Created, error) {
	if cfg.RoomID == "" {
		return r.createHere(ctx, cfg, false)
	}
	held, err := token.during(ctx, r.ids.StartReserve(ctx, cfg.RoomID))
	if err != nil {
		return room.Created{}, err
	}
	defer held.Close(r.self)
	r.watcher.ReportLost(cfg.RoomID)
	return r.createHere(ctx, cfg, true)
}

// existing refuses the creation of a room that exists.
func (r *Router) existing(ctx context.Context, cfg room.Config) (room.Created, error) {
	if err := r.routes.Locator().Confirm(ctx, cfg.RoomID); err != nil {
		return room.Created{}, err
	}
	return room.Created{}, fmt.Errorf("room %s: %w", cfg.RoomID, room.ErrExists)
}

// noNodeLeft is the error of a creation that no node accepts. Its text is Fishjam's, so the log
// names the cordons.
func (r *Router) noNodeLeft() error {
	if names := r.cordons.Set().Names(); len(names) > 0 {
		r.trouble.Log(slog.LevelError, "cordons", "room refused: all nodes are cordoned, draining, full or unreachable", "cordoned", strings.Join(names, " "))
	}
	return room.ErrDraining
}

// createHere makes a room on this node; custom says that a client chose its id. It returns
// once other nodes are sure to hear of the room, even if this one is killed then.
func (r *Router) createHere(ctx context.Context, cfg room.Config, custom bool) (room.Created, error) {
	r.balancer.BeginLocal()
	defer r.balancer.EndLocal()
	return r.createCounted(ctx, cfg, custom)
}

// createCounted is createHere for a creation that the balancer has counted.
func (r *Router) createCounted(ctx context.Context, cfg room.Config, custom bool) (room.Created, error) {
	if cfg.RoomID == "" {
		cfg.RoomID = r.newID(r.self)
	}
	created, err := r.local.Create(ctx, cfg)
	if errors.Is(err, room.ErrUnconfirmed) && !custom { // no client learns its id
		r.routes.Locator().Discard(cfg.RoomID)
	}
	if err != nil {
		return room.Created{}, err
	}
	if custom {
		r.custom.Add(created.Room.ID)
	}
	r.waitAnnounced()
	return created, nil
}

// newID is a server-made id for a room on a node.
func (r *Router) newID(node string) room.ID {
	if r.routes.Locator().NamesOwner() {
		return fishjam.RoutedID(node)
	}
	return room.NewID()
}

// List reads all rooms: of this node, or with routing of all members. room.ErrUnreachable
// if the list would be incomplete.
func (r *Router) List(ctx context.Context) ([]room.Room, error) { return r.routes.List(ctx) }

// Regions implements room.RegionLister.
func (r *Router) Regions() []string { return r.routes.Regions() }

// creator is a routing.Creator.
type creator struct{ *Router }

func (c creator) CreateForToken(ctx context.Context, cfg room.Config, check func(context.Context) error) error {
	return c.createForToken(ctx, cfg, check)
}
