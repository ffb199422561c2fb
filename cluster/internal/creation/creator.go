// Package creation creates a room on the best node. It polls the members for their usage, reserves an id
// that a client chose, and tries one node after the other. Package placement ranks them.
//
// Invariant: a creation responds within its deadline whatever the members do, and leaves at most one room.
// A room that a member creates after that deadline stays if the client chose its id, and is deleted otherwise.
package creation

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"time"

	"github.com/fjord-media/fjord/cluster/internal/cordonsync"
	"github.com/fjord-media/fjord/cluster/internal/directory"
	"github.com/fjord-media/fjord/cluster/internal/fishjam"
	"github.com/fjord-media/fjord/cluster/internal/localrooms"
	"github.com/fjord-media/fjord/cluster/internal/members"
	"github.com/fjord-media/fjord/cluster/internal/placement"
	"github.com/fjord-media/fjord/cluster/internal/roomid"
	"github.com/fjord-media/fjord/cluster/internal/routing"
	"github.com/fjord-media/fjord/internal/base/logx"
	"github.com/fjord-media/fjord/internal/base/run"
	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/rules/project"
)

// Deadlines of a creation on a LAN, by default. Whatever members do, Create answers within
// TotalLimit, which leaves the HTTP layer a tenth of its 1.5 s.
const (
	AttemptLimit = 800 * time.Millisecond
	TotalLimit   = 1400 * time.Millisecond
	// localReserve is kept back for a creation on this node when all else has
	// failed; with less than minAttempt before that no other member is tried.
	localReserve = 100 * time.Millisecond
	minAttempt   = 50 * time.Millisecond
	// createReserve is kept for creating the room after waiting for a slow member.
	createReserve = 700 * time.Millisecond
	// existencePoll is the interval at which a creation looks for the room that another is creating.
	existencePoll = 50 * time.Millisecond
)

// Deadlines are the timeouts of a creation.
type Deadlines struct {
	Usage  time.Duration // of the request for usage
	slow   time.Duration // of the same for members that are known to be slow
	create time.Duration // of one attempt on another member
	total  time.Duration

	Claim   time.Duration // of an arbiter's request to the members
	Reserve time.Duration // of the request to the arbiter, which includes that
}

// DeadlinesFor derives all timeouts from that of the request for usage. With a longer one
// the whole may take three times as long, the HTTP layer's share included.
func DeadlinesFor(usage time.Duration) Deadlines {
	if usage <= 0 {
		usage = members.UsageLimit
	}
	total := max(TotalLimit, 3*usage-localReserve)
	return Deadlines{
		Usage:  usage,
		slow:   max(usage, min(2*usage, total-createReserve)),
		create: max(AttemptLimit, usage*8/5),
		total:  total,

		Claim:   max(usage, members.UsageLimit) * 3 / 5,
		Reserve: max(usage, members.UsageLimit) * 9 / 10,
	}
}

// Options of New.
type Options struct {
	Self       string
	Limits     Deadlines
	PlainRule  bool // see cluster.Options
	Local      *localrooms.Rooms
	Members    *members.View
	Client     *members.Client
	Directory  *directory.Directory
	IDs        *roomid.Arbiter
	Custom     *roomid.Custom
	Cordons    *cordonsync.Syncer
	Locator    routing.Locator
	Recreate   func(context.Context, room.Config) (room.Created, error) // for a restored room of any node
	Announced  func()                                                   // waits until the other nodes are notified of a new room
	ReportLost func(room.ID)                                            // sends the webhook of a lost room that is about to get a successor
	Reserve    room.Reserve
	Group      *run.Group
	Log        *slog.Logger
	Trouble    *logx.Repeats
}

// Creator creates rooms on the member with the least load.
type Creator struct {
	Options
	Balancer   *placement.Balancer
	stale      *staleRooms
	usagePolls usagePolls
}

// New makes one.
func New(o Options) *Creator {
	return &Creator{Options: o, Balancer: placement.New(o.Self, o.PlainRule, o.Local.Usage, o.Limits.total), stale: &staleRooms{ids: map[string]map[room.ID]struct{}{}}}
}

// Create places a room; cluster.Router.Create lists the errors.
func (r *Creator) Create(ctx context.Context, cfg room.Config) (room.Created, error) {
	deadline := time.Now().Add(r.Limits.total + 5*r.Members.MaxMargin())
	created, err := r.createOrRecreate(ctx, cfg)
	if errors.Is(err, room.ErrExists) && cfg.RoomID != "" && !r.awaitRoom(ctx, cfg.RoomID, deadline) {
		return room.Created{}, fmt.Errorf("another creation of room %s has no result: %w", cfg.RoomID, room.ErrUnreachable)
	}
	return created, err
}

// awaitRoom reports whether a node has a room. A client that gets "already exists" uses the room, but
// the creation that has reserved its id may yet fail.
func (r *Creator) awaitRoom(ctx context.Context, id room.ID, deadline time.Time) bool {
	ctx, cancel := context.WithDeadline(ctx, deadline)
	defer cancel()
	for {
		if _, known := r.Directory.Known(id); known {
			return true
		}
		if ctx.Err() != nil {
			return false
		}
		if _, err := r.Directory.Search(ctx, id); err == nil {
			return true
		}
		run.Sleep(ctx, existencePoll)
	}
}

func (r *Creator) createOrRecreate(ctx context.Context, cfg room.Config) (room.Created, error) {
	created, err := r.createNew(ctx, cfg, nil)
	if !errors.Is(err, room.ErrExists) || cfg.RoomID == "" {
		return created, err
	}
	known := r.Local.Has(cfg.RoomID)
	if !known && !r.Members.AnyStores() { // only a restored room can be recreated
		return created, err
	}
	created, err = r.Recreate(ctx, cfg)
	// A spanning room that was stored only for its deletions ends when a node takes it over.
	if errors.Is(err, room.ErrExists) && known && !r.Local.Has(cfg.RoomID) {
		return r.createNew(ctx, cfg, nil)
	}
	return created, err
}

func (r *Creator) createNew(ctx context.Context, cfg room.Config, token tokenCheck) (room.Created, error) {
	if err := r.Locator.Ready(ctx); err != nil {
		return room.Created{}, err
	}
	if r.Locator.NamesOwner() && cfg.Dialect == "" {
		cfg.RoomID = "" // ids end with their owner's name, so the server makes them
	}
	if cfg.RoomID != "" && r.Directory.Rejoining.Load() {
		return room.Created{}, room.ErrCatchingUp
	}
	asked := r.Members.Candidates(time.Now())
	if len(asked) == 0 && r.Cordons.Has(r.Self) {
		return room.Created{}, r.noNodeLeft()
	}
	if cfg.RoomID != "" && r.Local.Has(cfg.RoomID) {
		return r.existing(ctx, cfg)
	}

	release, err := r.Reserve.Call(ctx, string(cmp.Or(cfg.RoomID, room.NewIDIn(ctx))))
	if err != nil {
		return room.Created{}, err
	}
	defer release()

	if len(asked) == 0 {
		return r.createAlone(ctx, cfg, token)
	}
	ctx, cancel := context.WithTimeout(ctx, r.Limits.total+extraWait(cfg)+5*r.Members.MaxMargin()) // two arbiters, then the owner
	defer cancel()
	return r.place(ctx, cfg, asked, token)
}

// createAlone creates a room while no other member is available for placement. A member that is
// excluded from placement may still have the id.
func (r *Creator) createAlone(ctx context.Context, cfg room.Config, token tokenCheck) (room.Created, error) {
	if cfg.RoomID == "" {
		return r.CreateHere(ctx, cfg, false)
	}
	held, err := token.during(ctx, r.IDs.StartReserve(ctx, cfg.RoomID))
	if err != nil {
		return room.Created{}, err
	}
	defer held.Close(r.Self)
	r.ReportLost(cfg.RoomID)
	return r.CreateHere(ctx, cfg, true)
}

// existing refuses the creation of a room that exists.
func (r *Creator) existing(ctx context.Context, cfg room.Config) (room.Created, error) {
	if err := r.Locator.Confirm(ctx, cfg.RoomID); err != nil {
		return room.Created{}, err
	}
	return room.Created{}, fmt.Errorf("room %s: %w", cfg.RoomID, room.ErrExists)
}

// noNodeLeft is the error of a creation that no node accepts. Its text is Fishjam's, so the log
// names the cordons.
func (r *Creator) noNodeLeft() error {
	if names := r.Cordons.Set().Names(); len(names) > 0 {
		r.Trouble.Log(slog.LevelError, "cordons", "room refused: all nodes are cordoned, draining, full or unreachable", "cordoned", strings.Join(names, " "))
	}
	return room.ErrDraining
}

// CreateHere makes a room on this node; custom says that a client chose its id. It returns
// once other nodes are sure to hear of the room, even if this one is killed then.
func (r *Creator) CreateHere(ctx context.Context, cfg room.Config, custom bool) (room.Created, error) {
	r.Balancer.BeginLocal()
	defer r.Balancer.EndLocal()
	return r.createCounted(ctx, cfg, custom)
}

// createCounted is CreateHere for a creation that the balancer has counted.
func (r *Creator) createCounted(ctx context.Context, cfg room.Config, custom bool) (room.Created, error) {
	if cfg.RoomID == "" {
		cfg.RoomID = r.newID(ctx, r.Self)
	}
	created, err := r.Local.Create(ctx, cfg)
	isUndecided := errors.Is(err, room.ErrUnconfirmed) || errors.Is(err, room.ErrNotStored)
	if isUndecided && !custom { // no client learns its id
		r.Locator.Discard(cfg.RoomID)
	}
	if err != nil {
		return room.Created{}, err
	}
	if custom {
		r.Custom.Add(created.Room.ID)
	}
	r.Announced()
	return created, nil
}

// newID is a server-made id for a room on a node.
func (r *Creator) newID(ctx context.Context, node string) room.ID {
	if of, _ := project.OnlyIn(ctx); r.Locator.NamesOwner() {
		return room.ID(of.Prefix()) + fishjam.RoutedID(node)
	}
	return room.NewIDIn(ctx)
}
