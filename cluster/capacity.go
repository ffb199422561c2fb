package cluster

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"

	"github.com/fjord-media/fjord/cluster/internal/cpuload"
	"github.com/fjord-media/fjord/cluster/internal/placement"
	"github.com/fjord-media/fjord/cluster/internal/saturation"
	"github.com/fjord-media/fjord/internal/base/unexported"
	"github.com/fjord-media/fjord/internal/rules/admit"
	"github.com/fjord-media/fjord/internal/wire/mediaload"
	"github.com/fjord-media/fjord/room"
)

// refusing is the number of forwarded tracks that a member which takes no rooms
// answers with. Elixir nodes know nothing of drains and limits, but they choose
// the least number; this one is the greatest that is a small integer on every
// BEAM.
const refusing = 1<<27 - 1

// Limits of a node; 0: none.
type Limits struct {
	Rooms           int // FJ_MAX_ROOMS
	ForwardedTracks int // FJ_MAX_FORWARDED_TRACKS
}

// capacity is the rooms of this node with a limit. Each room, from the moment at
// which its creation begins, holds a reservation, which its last event releases.
type capacity struct {
	Local
	limits Limits
	// cordoned makes the node report itself as full. It still creates a room that another node
	// chose it for just before, because Fishjam would fail that request.
	cordoned func() bool
	// starting is true while a spanning node lacks rooms.
	starting func() bool
	// unreachable is Options.Unreachable.
	unreachable func() bool
	// unwritable is true while the node cannot write its state file.
	unwritable func() bool
	// revoke, decide and webhookURL are those of Options.
	revoke func(ctx context.Context, id room.ID, until int64)
	decide func(context.Context, admit.Decided)
	// deleted follows the deletion of a room or a peer. It may be nil.
	deleted    func(context.Context, deletion)
	webhookURL string
	address    string // likewise
	stores     bool   // the node has a state file
	peers      placement.Peers
	region     string
	resources  func() placement.Resources

	mu       sync.Mutex
	reserved map[room.ID]int // a room and the next one of its id may overlap
	taken    int
}

// Moderate implements room.Moderator.
func (c *capacity) Moderate(ctx context.Context, id room.ID, action room.Action) error {
	if a, ok := action.(room.Recreate); ok {
		cfg, err := c.complete(a.Config)
		if err != nil {
			return err
		}
		action = room.Recreate{Config: cfg}
	}
	defer c.keepDecision(ctx, id, action)
	return room.Moderate(ctx, c.Local, id, action)
}

// holds reports whether a room runs here or is suspended. Unlike Has, that does not prevent a new room with its id.
func (c *capacity) holds(id room.ID) bool {
	if c.Has(id) {
		return true
	}
	_, err := c.Life(context.Background(), id)
	return errors.Is(err, room.ErrSuspended)
}

// Life implements room.Lives.
func (c *capacity) Life(ctx context.Context, id room.ID) (int64, error) {
	return room.LifeOf(ctx, c.Local, id)
}

func newCapacity(local Local, limits Limits) *capacity {
	never := func() bool { return false }
	resources := func() placement.Resources { return placement.Resources{MaxTracks: limits.ForwardedTracks} }
	return &capacity{Local: local, limits: limits, resources: resources, cordoned: never, starting: never, unreachable: never, unwritable: never, reserved: map[room.ID]int{}}
}

// hostedRooms is newCapacity with all options of a node.
func hostedRooms(local Local, opts Options) *capacity {
	c := newCapacity(local, opts.Limits)
	c.revoke, c.decide = opts.Revoke, opts.Decide
	c.webhookURL = opts.WebhookURL
	c.address = opts.Address
	c.stores = opts.Store != nil
	c.region = opts.region()
	c.unwritable = func() bool { return opts.Store.Unwritable() != nil }
	return c
}

func (o Options) region() string {
	if o.Spanning != nil {
		return cmp.Or(o.Region, o.Spanning.Region)
	}
	return o.Region
}

// mediaLoad is nil for a node without media.
type mediaLoad = unexported.Value[mediaload.Source]

// measureResources returns a function that reads this node's. The node logs when it cannot keep up.
func (c *Cluster) measureResources(opts Options) func() placement.Resources {
	var cpu cpuload.Meter
	cpu.Start(c.group)
	busy := func() bool { return placement.Resources{CPUPercent: cpu.Percent()}.Busy() }
	watcher := &saturation.Watcher{Media: unexported.Of[mediaload.Source](opts.mediaLoad), BusyCPU: busy, Log: c.log, Standalone: c.node == nil}
	if watcher.Media != nil {
		c.group.GoObserving("saturation", watcher.Run)
	}
	return func() placement.Resources {
		r := placement.Resources{MaxTracks: opts.Limits.ForwardedTracks, MilliCPUs: cpu.MilliCPUs(), CPUPercent: cpu.Percent()}
		if watcher.Saturated() {
			r.CPUPercent = 100 // which earlier releases understand too
		}
		return r
	}
}

// complete adds the node's defaults to the options of a room. It validates them, because requests of
// REST and of other nodes both pass here.
func (c *capacity) complete(cfg room.Config) (room.Config, error) {
	cfg.Region = ""
	if cfg.WebhookURL == nil && c.webhookURL != "" {
		cfg.WebhookURL, cfg.DefaultWebhook = new(c.webhookURL), true // REST shows the copy, and older nodes post to it
	}
	return cfg, cfg.Validate()
}

// Create makes a room unless the node is draining or full: room.ErrDraining.
func (c *capacity) Create(ctx context.Context, cfg room.Config) (room.Created, error) {
	cfg, err := c.complete(cfg)
	if err != nil {
		return room.Created{}, fmt.Errorf("create room: %w", err)
	}
	if c.stores && cfg.RoomID != "" && !c.Draining() && c.Has(cfg.RoomID) {
		existing, err := recreate(ctx, c, cfg)
		return room.Created{Room: existing, Address: c.address}, err
	}
	if cfg.RoomID == "" {
		cfg.RoomID = room.NewID()
	}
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
func (c *capacity) reserve(id room.ID) bool {
	if c.limits == (Limits{}) {
		return true
	}
	if c.limits.ForwardedTracks > 0 && c.Local.Usage().ForwardedTracks >= c.limits.ForwardedTracks {
		return false
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.limits.Rooms > 0 && c.taken >= c.limits.Rooms {
		return false
	}
	c.taken++
	c.reserved[id]++
	return true
}

// reserveArrival counts a room that was restored or taken over, whatever the limit.
func (c *capacity) reserveArrival(id room.ID) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.limits != (Limits{}) && c.reserved[id] == 0 {
		c.taken++
		c.reserved[id]++
	}
}

// release ends the reservation of a room.
func (c *capacity) release(id room.ID) {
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

// note takes an event of a local room.
func (c *capacity) note(e room.Event) {
	c.peers.Note(e)
	switch e.(type) {
	case room.RoomCreated:
		c.reserveArrival(e.Room())
	case room.RoomDeleted, room.RoomCrashed:
		c.release(e.Room())
	}
}

// refuses says whether the node takes no new rooms at present.
func (c *capacity) refuses() bool { return c.unwritable() || c.refusesAll() }

// refusesAll is false for a node that only cannot write, because most rooms need no disk.
func (c *capacity) refusesAll() bool {
	if c.Draining() || c.cordoned() || c.starting() || c.unreachable() {
		return true
	}
	if c.limits.ForwardedTracks > 0 && c.Local.Usage().ForwardedTracks >= c.limits.ForwardedTracks {
		return true
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.limits.Rooms > 0 && c.taken >= c.limits.Rooms
}

// offer is the usage that other members are told.
func (c *capacity) offer() room.Usage {
	u := c.Local.Usage()
	if c.refuses() {
		u.ForwardedTracks = refusing
	}
	return u
}
