package roomactor

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/fjord-media/fjord/internal/base/actor"
	"github.com/fjord-media/fjord/internal/base/machine"
	"github.com/fjord-media/fjord/internal/component"
	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/rooms/roomrecord"
	"github.com/fjord-media/fjord/internal/rules/admit"
	"github.com/fjord-media/fjord/internal/state/statestore"
)

// Registered names of the supervisors.
const (
	treeName           = "rooms"
	supervisorName     = "room.supervisor"
	peerSupervisorName = "peer.supervisor"

	componentSupervisorName = "component.supervisor"
)

// callTimeout bounds operations on a room, as in the original.
const callTimeout = 5 * time.Second

// LocalOptions configure the rooms of this node.
type LocalOptions struct {
	// Machine is that of the components; nil: the real one.
	Machine machine.Machine
	Address string        // FJ_HOST, told to those who create rooms
	System  *actor.System // where the room supervisor runs
	Logger  *slog.Logger  // nil: nowhere
	// Events is called in order for each event of a room, in that room's
	// goroutine; CallStateChanged may come from its component's. It must not
	// block and must not call the Local. nil: events are dropped.
	Events func(room.Event)
	// Reports is called when a connection ends, on any goroutine, under the rules of Events.
	Reports func(room.PeerReport)
	// ReservePeer precedes each join, with the room.PeerKey.
	ReservePeer room.Reserve
	// Revoked reports whether a room.Client.SignedBy is known to be revoked. It must not block. nil: none is.
	Revoked func(key string) bool
	// Media carries the peers' media. nil: peers can be added but not join.
	Media Media
	// PeersDisabled refuses all peers (FJ_WEBRTC_USED=false).
	PeersDisabled bool
	// Components are the types of components that rooms may have. nil: none.
	Components map[string]component.Kind
	// Store keeps the persistent rooms. nil: all rooms end with the process.
	Store *statestore.Store
	// QuietEvents gets, in place of Events, those which say that a persistent room and its peers
	// end with a stop, or begin with their restoration. nil: Events gets them.
	QuietEvents func(room.Event)
	// SuspendedQuietly reports whether the backend takes a stored room for running. nil: it never does.
	SuspendedQuietly func(room.ID) bool
	// WebhookChanged is called, under the rules of Events, with the URL of a recreated room.
	WebhookChanged func(id room.ID, url string)
}

// Local is the rooms of this node; it implements Service. Each room is an
// actor; the room supervisor starts and ends them, and restarts none.
type Local struct {
	machine     machine.Machine
	address     string
	system      *actor.System
	logger      *slog.Logger
	events      func(room.Event)
	reports     func(room.PeerReport)
	reservePeer room.Reserve
	revoked     func(key string) bool
	media       Media // nil: none
	noPeers     bool
	kinds       map[string]component.Kind

	store            *statestore.Store
	quietEvents      func(room.Event)
	suspendedQuietly func(room.ID) bool
	webhookChanged   func(room.ID, string)

	rooms       *registry
	suspended   suspensions
	calls       callLog
	connections connections
	waiters     room.Waiters
	changed     atomic.Pointer[func(room.ID)] // see OnComponentSaved
	timedOut    atomic.Pointer[func(room.ID)] // see OnTimeout
	deletions   atomic.Pointer[Deletions]     // see SetDeletions
	count       atomic.Int64                  // rooms, those being created included
	tracks      atomic.Int64                  // forwarded tracks of all rooms
	tombstones  atomic.Int64                  // written since the start
	lastLife    atomic.Int64
	draining    atomic.Bool
	stopped     atomic.Bool // StopAll was called, and the drain not cancelled since

	stopping sync.Mutex    // held by StopAll
	emptied  chan struct{} // gets a value when count falls to 0
}

var _ room.Service = (*Local)(nil)

// NewLocal makes it. SupervisorSpec is to be put in the application's tree
// before use.
func NewLocal(opts LocalOptions) *Local {
	l := &Local{
		address:     opts.Address,
		machine:     opts.Machine,
		system:      opts.System,
		logger:      opts.Logger,
		events:      opts.Events,
		reports:     opts.Reports,
		reservePeer: opts.ReservePeer,
		revoked:     opts.Revoked,
		media:       opts.Media,
		noPeers:     opts.PeersDisabled,
		kinds:       opts.Components,
		rooms:       newRegistry(),
		emptied:     make(chan struct{}, 1),

		store:            opts.Store,
		quietEvents:      opts.QuietEvents,
		suspendedQuietly: opts.SuspendedQuietly,
		webhookChanged:   opts.WebhookChanged,
	}
	if l.logger == nil {
		l.logger = slog.New(slog.DiscardHandler)
	}
	if l.events == nil {
		l.events = func(room.Event) {}
	}
	if l.suspendedQuietly == nil {
		l.suspendedQuietly = func(room.ID) bool { return false }
	}
	if l.quietEvents == nil {
		l.quietEvents = l.events
	}
	if l.webhookChanged == nil {
		l.webhookChanged = func(room.ID, string) {}
	}
	return l
}

func (l *Local) dispatch(e room.Event) { l.events(e) }

// newcomer is what the room supervisor makes a room of.
type newcomer struct {
	entry  *entry
	config room.Config
	stored *roomrecord.Stored // nil: the room is new
}

// SupervisorSpec is the tree of all rooms: a supervisor of rooms, one of peers and
// one of components, all dynamic with temporary children. A room ends its peers and
// components; one of those that crashes ends alone.
func (l *Local) SupervisorSpec() actor.Spec {
	peers := children(peerSupervisorName, func(m *member) actor.Behaviour { return &peerActor{member: m} })
	components := children(componentSupervisorName, func(m *seated) actor.Behaviour { return &componentActor{member: m} })
	rooms := children(supervisorName, newRoomActor)
	return actor.Spec{
		Name: treeName, Restart: actor.Permanent,
		Children: []actor.Child{{Nested: &peers}, {Nested: &components}, {Nested: &rooms}}, // rooms, the last, end first
	}
}

func children[T any](name string, start func(T) actor.Behaviour) actor.Spec {
	return actor.Spec{
		Name: name, Dynamic: true, Restart: actor.Temporary,
		Children: []actor.Child{{Start: func(arg any) actor.Behaviour {
			if v, ok := arg.(T); ok {
				return start(v)
			}
			return nil // refused by the façade
		}}},
	}
}

// Create starts a room on this node. It trusts the texts of cfg (see
// Config.Validate). ErrExists, ErrDraining, or that the room supervisor
// does not run (actor.ErrNoActor). RoomCreated is dispatched before it
// returns.
func (l *Local) Create(ctx context.Context, cfg room.Config) (room.Created, error) {
	return l.create(ctx, cfg, false)
}

func (l *Local) create(ctx context.Context, cfg room.Config, isPart bool) (room.Created, error) {
	if err := ctx.Err(); err != nil {
		return room.Created{}, fmt.Errorf("create room: %w", err)
	}
	if cfg.RoomID == "" {
		cfg.RoomID = room.NewID()
	}
	e := &entry{local: l, id: cfg.RoomID, life: l.newLife(), isPart: isPart}
	e.stored.Store(cfg.Persistent && l.store != nil && !isPart) // before StopAll can see the room
	if err := l.admit(e); err != nil {
		return room.Created{}, fmt.Errorf("create room %s: %w", e.id, err)
	}
	started := false
	defer func() {
		if !started { // after a panic, the entry would keep the ID and delay a drain
			e.end(actor.ErrKilled)
		}
	}()
	if err := l.start(newcomer{entry: e, config: cfg}); err != nil {
		return room.Created{}, fmt.Errorf("create room %s: %w", e.id, err)
	}
	started = true
	if cfg.NeedsDisk() {
		if err := l.acknowledge(ctx, e.id, nil); err != nil {
			_ = l.deleteEntry(context.WithoutCancel(ctx), e) // so that a retry can succeed
			return room.Created{}, fmt.Errorf("create room %s: %w", e.id, err)
		}
	}
	e.log(e.lifeLevel(), "Created room %q", string(e.id))
	return room.Created{Room: room.Room{ID: e.id, Config: cfg}, Address: l.address}, nil
}

// admit takes the id. It looks at draining after that, so that StopAll finds
// every room that is not refused.
func (l *Local) admit(e *entry) error {
	if l.refuses(e) {
		return room.ErrDraining
	}
	if l.suspended.reserves(e.id) || !l.rooms.add(e) {
		return room.ErrExists
	}
	l.count.Add(1)
	if l.refuses(e) {
		e.end(room.ErrDraining)
		return room.ErrDraining
	}
	return nil
}

func (l *Local) start(n newcomer) error {
	e := n.entry
	startChild := l.system.StartChild
	if n.stored != nil {
		startChild = l.system.RestoreChild
	}
	pid, err := startChild(supervisorName, n)
	if err != nil {
		e.end(err)
		if errors.Is(err, actor.ErrStartTimeout) { // the node is overloaded, so a retry may succeed
			return fmt.Errorf("%w: %w", room.ErrUnreachable, err)
		}
		return err
	}
	if err := l.system.Watch(pid, e.end); err != nil {
		e.end(actor.ErrKilled) // no news if Terminate has run
	}
	if reason := e.run(); reason != nil {
		_ = l.system.Exit(pid, reason) // no actor: it has ended
	}
	return nil
}

// listAway is the request of room.WithAway.
type listAway struct{ name string }

// Get returns the room's latest snapshot; it waits for the room only with room.WithAway.
// ErrNotFound, ErrSuspended. The snapshot must not be changed.
func (l *Local) Get(ctx context.Context, id room.ID) (room.Room, error) {
	l.waiters.Add(ctx, id)
	e, r, err := l.running(id)
	if err != nil {
		return room.Room{}, fmt.Errorf("room %s: %w", id, err)
	}

	found := e.withSpeech(r.view(ctx))
	found.Meeting = found.Meeting.AsOf(found.Vacancy, time.Now())
	if name, wanted := room.AwayNamed(ctx); wanted {
		away, err := l.ask(ctx, id, listAway{name})
		if err != nil {
			return room.Room{}, fmt.Errorf("room %s: %w", id, err)
		}
		found.Away, _ = away.([]admit.Absentee)
	}
	return found, nil
}

// Snapshot is Get without Track.Speaking, and zero for a missing room. LocalOptions.Events may call it,
// also for the end of the room.
func (l *Local) Snapshot(id room.ID) room.Room {
	if r := l.lastSnapshot(id); r != nil {
		return r.room()
	}
	return room.Room{}
}

// PeerCount is the number of peers that List returns.
func (l *Local) PeerCount() (n int) {
	for _, e := range l.rooms.all(make([]*entry, 0, l.count.Load())) {
		if r := e.snap.Load(); r != nil {
			n += r.peers.byAge.size
		}
	}
	return n
}

// Header is Snapshot without Room.Peers, which each change of a peer would copy again.
func (l *Local) Header(id room.ID) room.Room {
	if r := l.lastSnapshot(id); r != nil {
		return r.header
	}
	return room.Room{}
}

func (l *Local) lastSnapshot(id room.ID) *snapshot {
	if e, ok := l.rooms.get(id); ok {
		return cmp.Or(e.snap.Load(), e.final.Load())
	}
	return nil
}

// List returns snapshots of all rooms, in no order.
func (l *Local) List(ctx context.Context) ([]room.Room, error) {
	entries := l.rooms.listed(ctx, l.count.Load())
	rooms := make([]room.Room, 0, len(entries))
	for _, e := range entries {
		if r := e.snap.Load(); r != nil {
			rooms = append(rooms, e.withSpeech(r.room()))
		}
	}
	return rooms, nil
}

// Delete ends a room and waits, at most 5 s, until it has: RoomDeleted was
// dispatched and the id is free when it returns. ErrNotFound, also for all
// but one of several deletions at once; ErrSuspended.
func (l *Local) Delete(ctx context.Context, id room.ID) error {
	if l.suspended.takeFailed(id) {
		l.disk().Replace(id, nil)
		return l.store.Sync(ctx)
	}
	return l.acknowledge(ctx, id, l.delete(ctx, id))
}

func (l *Local) delete(ctx context.Context, id room.ID) error {
	e, _, err := l.running(id)
	if err != nil {
		return fmt.Errorf("room %s: %w", id, err)
	}
	return l.deleteEntry(ctx, e)
}

// deleteEntry never ends a later room with the id.
func (l *Local) deleteEntry(ctx context.Context, e *entry) error {
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	id, request := e.id, &remove{}
	_, err := l.system.Call(ctx, e.actor(), request)
	switch {
	case ctx.Err() != nil && !errors.Is(err, actor.ErrNormal):
		return fmt.Errorf("delete room %s: %w", id, err)
	case errors.Is(err, actor.ErrNormal) && request.done:
		e.log(e.lifeLevel(), "Deleted room %q", string(id))
		return nil
	case actor.Crashed(err) && !errors.Is(err, actor.ErrNoActor):
		e.end(err) // its watcher would tell a moment later
	}
	return fmt.Errorf("room %s: %w", id, l.unlessSuspended(id, room.ErrNotFound))
}

// Has says whether the room lives here, or is being created or restored, without asking
// its actor.
func (l *Local) Has(id room.ID) bool {
	reserved := l.suspended.reserves(id) // first, because Restore adds the room before it ends the reservation
	_, ok := l.rooms.get(id)
	return ok || reserved
}

// Usage reads counters; it costs the same whatever the number of rooms.
func (l *Local) Usage() room.Usage {
	return room.Usage{ForwardedTracks: int(l.tracks.Load()), Rooms: int(l.count.Load())}
}
