// Package localrooms is the rooms of this node as REST and other nodes call them: with the node's limits,
// its defaults, the validation of options, and the revocation of join tokens.
//
// Invariant: each room, from the moment at which its creation begins, holds a reservation, which its
// last event releases.
package localrooms

import (
	"context"
	"errors"
	"fmt"
	"sync"

	"github.com/fjord-media/fjord/cluster/internal/cpuload"
	"github.com/fjord-media/fjord/cluster/internal/placement"
	"github.com/fjord-media/fjord/cluster/internal/saturation"
	"github.com/fjord-media/fjord/internal/base/run"
	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/rules/admit"
	"github.com/fjord-media/fjord/internal/rules/project"
)

// Refusing is the number of forwarded tracks that a member which takes no rooms
// answers with. Elixir nodes know nothing of drains and limits, but they choose
// the least number; this one is the greatest that is a small integer on every
// BEAM.
const Refusing = 1<<27 - 1

// Limits of a node; 0: none.
type Limits struct {
	Rooms           int // FJ_MAX_ROOMS
	ForwardedTracks int // FJ_MAX_FORWARDED_TRACKS
}

// Local is what the cluster needs of the rooms of this node; *room.Local has it.
type Local interface {
	room.Service
	Has(id room.ID) bool // without asking its actor
	Usage() room.Usage   // reads counters
	Draining() bool      // new rooms are refused
	PeerCount() int      // in the rooms that this node owns
	TokenTimes(ctx context.Context, id room.ID, peer string) (room.TokenTimes, error)
}

// Options of New. Only Local is required.
type Options struct {
	Local
	Limits Limits
	// Cordoned makes the node report itself as full. It still creates a room that another node
	// chose it for just before, because Fishjam would fail that request.
	Cordoned   func() bool
	Starting   func() bool // a spanning node lacks rooms
	Unwritable func() bool // the node cannot write its state file
	Stores     bool        // the node has a state file
	// CannotStore is the room.ErrNotStored of a room that no disk would keep. It may be nil.
	CannotStore func() error
	Resources   func() placement.Resources
	Reserve     room.Reserve

	// SpanningPeers names the peers that a drain waits for. It is nil unless rooms span nodes.
	SpanningPeers func(note func(kind string, id room.ID))

	// The rest are those of cluster.Options.
	OwnCalls                    func(note func(kind string, id room.ID))
	Unreachable                 func() bool
	Revoke                      func(ctx context.Context, id room.ID, until int64)
	Revocable                   func(room.ID) bool
	Decide                      func(context.Context, admit.Decided)
	WebhookURL, Address, Region string
}

// Rooms are the rooms of this node with a limit.
type Rooms struct {
	Options
	Peers   placement.Peers
	deleted func(context.Context, Deletion) // see OnDeleted

	mu       sync.Mutex
	reserved map[room.ID]int // a room and the next one of its id may overlap
	taken    int
}

// New wraps Options.Local.
func New(o Options) *Rooms {
	for _, condition := range []*func() bool{&o.Cordoned, &o.Starting, &o.Unwritable, &o.Unreachable} {
		if *condition == nil {
			*condition = func() bool { return false }
		}
	}
	if o.CannotStore == nil {
		o.CannotStore = func() error { return nil }
	}
	if o.Resources == nil {
		o.Resources = func() placement.Resources { return placement.Resources{MaxTracks: o.Limits.ForwardedTracks} }
	}
	return &Rooms{Options: o, reserved: map[room.ID]int{}}
}

// OnDeleted sets the function that follows the deletion of a room or a peer.
func (c *Rooms) OnDeleted(fn func(context.Context, Deletion)) { c.deleted = fn }

// Moderate implements room.Service.
func (c *Rooms) Moderate(ctx context.Context, id room.ID, action room.Action) error {
	if _, retains := action.(room.Retain); retains {
		if err := c.CannotStore(); err != nil {
			return err
		}
	}
	if a, ok := action.(room.Recreate); ok {
		cfg, err := c.complete(a.Config)
		if err != nil {
			return err
		}
		action = room.Recreate{Config: cfg}
	}
	defer c.keepDecision(ctx, id, action)
	return c.Local.Moderate(ctx, id, action)
}

// Holds reports whether a room runs here or is suspended. Unlike Has, that does not prevent a new room with its id.
func (c *Rooms) Holds(id room.ID) bool {
	if c.Has(id) {
		return true
	}
	_, err := c.Life(context.Background(), id)
	return errors.Is(err, room.ErrSuspended)
}

// complete adds the node's defaults to the options of a room. It validates them, because requests of
// REST and of other nodes both pass here.
func (c *Rooms) complete(cfg room.Config) (room.Config, error) {
	cfg.Region = ""
	if cfg.WebhookURL == nil && c.WebhookURL != "" && project.Of(cfg.RoomID) == "" {
		cfg.WebhookURL, cfg.DefaultWebhook = new(c.WebhookURL), true
	}

	err := cfg.Validate()
	if err == nil && cfg.Persistent {
		err = c.CannotStore()
	}
	return cfg, err
}

// Create makes a room unless the node is draining or full: room.ErrDraining. It calls Options.Local,
// which is a *span.Rooms if rooms span nodes.
func (c *Rooms) Create(ctx context.Context, cfg room.Config) (room.Created, error) {
	cfg, err := c.complete(cfg)
	if err != nil {
		return room.Created{}, fmt.Errorf("create room: %w", err)
	}
	if c.Stores && cfg.RoomID != "" && !c.Draining() && c.Has(cfg.RoomID) {
		existing, err := Recreate(ctx, c, cfg)
		return room.Created{Room: existing, Address: c.Address}, err
	}
	if cfg.RoomID == "" {
		cfg.RoomID = room.NewIDIn(ctx)
	}

	release, err := c.Reserve.Call(ctx, string(cfg.RoomID))
	if err != nil {
		return room.Created{}, err
	}
	defer release()

	if !c.reserve(cfg.RoomID) {
		return room.Created{}, fmt.Errorf("create room %s: the node is full: %w", cfg.RoomID, room.ErrDraining)
	}
	made := false
	defer func() {
		if !made {
			c.release(cfg.RoomID)
		}
	}()
	created, err := c.Local.Create(ctx, cfg)
	made = err == nil
	return created, err
}

// reserve counts a room that is about to be made. It reports false when the node is full.
func (c *Rooms) reserve(id room.ID) bool {
	if c.Limits == (Limits{}) {
		return true
	}
	if c.Limits.ForwardedTracks > 0 && c.Local.Usage().ForwardedTracks >= c.Limits.ForwardedTracks {
		return false
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.Limits.Rooms > 0 && c.taken >= c.Limits.Rooms {
		return false
	}
	c.taken++
	c.reserved[id]++
	return true
}

// reserveArrival counts a room that was restored or taken over, whatever the limit.
func (c *Rooms) reserveArrival(id room.ID) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.Limits != (Limits{}) && c.reserved[id] == 0 {
		c.taken++
		c.reserved[id]++
	}
}

// release ends the reservation of a room.
func (c *Rooms) release(id room.ID) {
	c.mu.Lock()
	defer c.mu.Unlock()
	switch n := c.reserved[id]; n {
	case 0:
		return
	case 1:
		delete(c.reserved, id)
	default:
		c.reserved[id] = n - 1
	}
	c.taken--
}

// Note takes an event of a local room.
func (c *Rooms) Note(e room.Event) {
	c.Peers.Note(e)
	switch e.(type) {
	case room.RoomCreated:
		c.reserveArrival(e.Room())
	case room.RoomDeleted, room.RoomCrashed:
		c.release(e.Room())
	}
}

// Refuses says whether the node takes no new rooms at present.
func (c *Rooms) Refuses() bool { return c.Unwritable() || c.RefusesAll() }

// RefusesAll is false for a node that only cannot write, because most rooms need no disk.
func (c *Rooms) RefusesAll() bool {
	if c.Draining() || c.Cordoned() || c.Starting() || c.Unreachable() {
		return true
	}
	if c.Limits.ForwardedTracks > 0 && c.Local.Usage().ForwardedTracks >= c.Limits.ForwardedTracks {
		return true
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.Limits.Rooms > 0 && c.taken >= c.Limits.Rooms
}

// Offer is the usage that is reported to other members.
func (c *Rooms) Offer() room.Usage {
	u := c.Local.Usage()
	if c.Refuses() {
		u.ForwardedTracks = Refusing
	}
	return u
}

// Regions implements room.RegionLister.
func (c *Rooms) Regions() []string {
	if c.Region == "" {
		return nil
	}
	return []string{c.Region}
}

// MeasureResources returns a function that reads this node's. The node logs when it cannot keep up.
func MeasureResources(group *run.Group, watcher *saturation.Watcher, maxTracks int) func() placement.Resources {
	var cpu cpuload.Meter
	cpu.Start(group)
	watcher.BusyCPU = func() bool { return placement.Resources{CPUPercent: cpu.Percent()}.Busy() }
	if watcher.Media != nil {
		group.GoObserving("saturation", watcher.Run)
	}
	return func() placement.Resources {
		r := placement.Resources{MaxTracks: maxTracks, MilliCPUs: cpu.MilliCPUs(), CPUPercent: cpu.Percent()}
		if watcher.Saturated() {
			r.CPUPercent = 100
		}
		return r
	}
}

// Recreating is what Recreate needs of a room.Service.
type Recreating interface {
	Get(ctx context.Context, id room.ID) (room.Room, error)
	Moderate(ctx context.Context, id room.ID, action room.Action) error
}

// Recreate responds to the creation of a room that exists: see room.Recreate. room.ErrExists.
func Recreate(ctx context.Context, rooms Recreating, cfg room.Config) (room.Room, error) {
	err := rooms.Moderate(ctx, cfg.RoomID, room.Recreate{Config: cfg})
	if err == nil {
		return rooms.Get(ctx, cfg.RoomID)
	}
	for _, undecided := range []error{room.ErrNotStored, room.ErrUnconfirmed, room.ErrSuspended, room.ErrUnreachable} {
		if errors.Is(err, undecided) {
			return room.Room{}, err
		}
	}
	return room.Room{}, fmt.Errorf("create room %s: %w", cfg.RoomID, room.ErrExists)
}

// AddComponent validates the options, because requests of REST and of other nodes both pass here.
func (c *Rooms) AddComponent(ctx context.Context, id room.ID, cfg room.ComponentConfig) (room.Component, error) {
	err := cfg.CheckLimits()
	if err == nil {
		cfg.Options, err = room.ReadComponentOptions(cfg.Type, cfg.Options)
	}
	switch {
	case err == nil:
		room.StoreTransportNames(cfg.Options)
		return c.Local.AddComponent(ctx, id, cfg)
	case !c.Holds(id): // as in REST, this fault comes first
		err = room.ErrNotFound
	}
	return room.Component{}, fmt.Errorf("add %s to room %s: %w", cfg.Type, id, err)
}
