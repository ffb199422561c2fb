package routing

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/fjord-media/fjord/cluster/internal/directory"
	"github.com/fjord-media/fjord/cluster/internal/fishjam"
	"github.com/fjord-media/fjord/cluster/internal/members"
	"github.com/fjord-media/fjord/cluster/internal/membership"
	"github.com/fjord-media/fjord/cluster/internal/span"
	"github.com/fjord-media/fjord/internal/room"
)

// Locator is a routing mode. New chooses one.
type Locator interface {
	// at runs do with the node that serves a room: this one if no node has it. If do returns
	// room.ErrNotFound, it may run again with another node.
	// room.ErrInvalidID, room.ErrNotFound, room.ErrUnreachable.
	at(ctx context.Context, id room.ID, do func(name string) error) error
	// knownOwner names that node without a request to other nodes.
	knownOwner(ctx context.Context, id room.ID) (string, error)
	// routes reports whether requests for the rooms of some member are passed on, and lists whether
	// those of this member are.
	routes() bool
	lists(fishjam.Remote) bool
	// NamesOwner reports whether room ids end with their owner's name, so that clients cannot choose them.
	NamesOwner() bool

	replicas
}

// replicas are what a routing mode knows of rooms that span nodes.
type replicas interface {
	// Ready returns room.ErrCatchingUp while the node lacks rooms.
	Ready(ctx context.Context) error
	// peerAddress is false for a room that does not span, and so is continues.
	peerAddress(id room.ID, region string) (string, bool)
	continues(id room.ID, life int64) bool
	// replicaOwner is empty for a room that does not span.
	replicaOwner(id room.ID) string
	// whileResponsive bounds a request to a member.
	whileResponsive(ctx context.Context, name string) (context.Context, context.CancelFunc)
	// Confirm returns room.ErrUnconfirmed while the last change of a room exists on this node only.
	Confirm(ctx context.Context, id room.ID) error
	// Discard undoes a creation with a generated id that failed with room.ErrUnconfirmed or room.ErrNotStored.
	Discard(id room.ID)
	// complete adds the rooms that their owners have not listed.
	complete(ctx context.Context, listed []room.Room) []room.Room
	// Occupied counts the rooms that this node owns or carries media for.
	Occupied() int
}

func newLocator(r *Router, mode Mode, spanning *span.Service) Locator {
	switch own := (ownRooms{r}); {
	case spanning != nil:
		return spanningRooms{transparentRouting{ownRooms: own}, spanning}
	case mode == ByID:
		return idRouting{own}
	case mode == Transparent:
		return transparentRouting{ownRooms: own}
	default:
		return own
	}
}

// ownRooms is None, and has the defaults of the other modes.
type ownRooms struct{ *Router }

func (l ownRooms) at(_ context.Context, _ room.ID, do func(string) error) error { return do(l.self) }

func (l ownRooms) knownOwner(context.Context, room.ID) (string, error) { return l.self, nil }
func (ownRooms) routes() bool                                          { return false }
func (ownRooms) lists(fishjam.Remote) bool                             { return false }
func (ownRooms) NamesOwner() bool                                      { return false }
func (ownRooms) Ready(context.Context) error                           { return nil }
func (ownRooms) peerAddress(room.ID, string) (string, bool)            { return "", false }
func (ownRooms) continues(room.ID, int64) bool                         { return false }
func (ownRooms) replicaOwner(room.ID) string                           { return "" }
func (ownRooms) Confirm(context.Context, room.ID) error                { return nil }
func (ownRooms) Discard(room.ID)                                       {}
func (l ownRooms) Occupied() int                                       { return l.local.Usage().Rooms }

func (ownRooms) complete(_ context.Context, listed []room.Room) []room.Room { return listed }

func (ownRooms) whileResponsive(ctx context.Context, _ string) (context.Context, context.CancelFunc) {
	return ctx, func() {}
}

// idRouting is ByID.
type idRouting struct{ ownRooms }

func (idRouting) routes() bool                { return true }
func (idRouting) lists(m fishjam.Remote) bool { return m.Fjord || m.Dialect == fishjam.Main }
func (idRouting) NamesOwner() bool            { return true }

func (l idRouting) at(ctx context.Context, id room.ID, do func(string) error) error {
	name, err := l.knownOwner(ctx, id)
	if err != nil {
		return err
	}
	return do(name)
}

func (l idRouting) knownOwner(_ context.Context, id room.ID) (string, error) {
	name, ok := fishjam.NodeOfID(id)
	if _, isNode := l.members.Find(name); !isNode { // a room with room.Config.Dialect has the id that its clients chose
		if announced, known := l.directory.Known(id); known && l.members.Get(announced).Fjord {
			return announced, nil
		}
	}
	switch x, _ := l.members.Find(name); {
	case l.local.Has(id), ok && name == l.self:
		return l.self, nil
	case !ok:
		return "", fmt.Errorf("room %s: %w", id, room.ErrInvalidID)
	case x.Connected:
		return name, nil
	case x.IsServer() && x.State() == membership.Suspect:
		return "", fmt.Errorf("room %s: node %s: %w", id, name, room.ErrUnreachable)
	}
	return "", fmt.Errorf("room %s: node %s: %w", id, name, room.ErrNotFound)
}

// transparentRouting is Transparent.
type transparentRouting struct {
	ownRooms
	toFishjam bool // requests are also passed on to nodes other than Fjord's
}

// errOnFishjam is the error for a room on a node to which requests are not passed on.
var errOnFishjam = fmt.Errorf("it is on a Fishjam node: %w", room.ErrNotFound)

// everywhere is the locator of requests that find their room whatever the routing mode.
func (r *Router) everywhere(toFishjam bool) Locator {
	all := transparentRouting{ownRooms: ownRooms{r}, toFishjam: toFishjam}
	if spanning, ok := r.locator.(spanningRooms); ok {
		spanning.transparentRouting = all
		return spanning
	}
	return all
}

func (transparentRouting) routes() bool                  { return true }
func (l transparentRouting) lists(m fishjam.Remote) bool { return m.Fjord || l.toFishjam }

func (l transparentRouting) knownOwner(_ context.Context, id room.ID) (string, error) {
	if name, known := l.directory.Known(id); known {
		return name, nil
	}
	if len(l.directory.Holders(id)) > 0 {
		return "", fmt.Errorf("room %s: its node is disconnected: %w", id, room.ErrUnreachable)
	}
	return l.self, nil
}

// at goes straight to the node that has announced the room, and searches only if that one lacks it.
func (l transparentRouting) at(ctx context.Context, id room.ID, do func(string) error) error {
	var denial error
	announced, known := l.directory.Known(id)
	if known && (announced == l.self || l.toFishjam || l.members.Get(announced).Fjord) {
		if denial = do(announced); !errors.Is(denial, room.ErrNotFound) {
			return denial
		}
	}
	name, err := l.directory.Search(ctx, id)
	switch {
	case errors.Is(err, room.ErrNotFound):
		return do(l.self)
	case err != nil:
		return fmt.Errorf("find room %s: %w", id, err)
	case denial != nil && name == announced:
		return denial
	case name == l.self || l.toFishjam || l.client.RemoteOf(ctx, name).Fjord:
		return do(name)
	case l.members.Get(name).Settled():
		return fmt.Errorf("room %s: %w", id, errOnFishjam)
	}
	return fmt.Errorf("room %s: the probe of %s has not finished: %w", id, name, room.ErrUnreachable)
}

// spanningRooms is Options.Span. The rooms of other nodes are routed transparently.
type spanningRooms struct {
	transparentRouting
	span *span.Service
}

func (l spanningRooms) Ready(ctx context.Context) error { return l.span.Startup().AwaitReady(ctx) }
func (l spanningRooms) peerAddress(id room.ID, region string) (string, bool) {
	return l.span.PeerAddress(id, region)
}
func (l spanningRooms) continues(id room.ID, life int64) bool {
	return l.span.Rooms.Continues(id, life)
}
func (l spanningRooms) replicaOwner(id room.ID) string { return l.span.Home(id) }
func (l spanningRooms) Discard(id room.ID)             { l.span.Writer().Discard(id) }
func (l spanningRooms) Occupied() int                  { return l.span.Status().Occupied }

func (l spanningRooms) Confirm(ctx context.Context, id room.ID) error {
	return l.span.Writer().Confirm(ctx, id)
}

func (l spanningRooms) complete(ctx context.Context, listed []room.Room) []room.Room {
	return l.span.Rooms.Complete(ctx, listed)
}

func (l spanningRooms) whileResponsive(ctx context.Context, name string) (context.Context, context.CancelFunc) {
	return l.span.WhileResponsive(ctx, name)
}

func (l spanningRooms) at(ctx context.Context, id room.ID, do func(string) error) error {
	name, incomplete := l.span.Rooms.Owner(ctx, id, true)
	if name != "" {
		return do(name)
	}
	if incomplete != nil && !l.span.Startup().Ready() {
		return incomplete
	}
	err := l.transparentRouting.at(ctx, id, func(name string) error {
		if l.span.Has(id) { // its record has arrived meanwhile
			return l.at(ctx, id, do)
		}
		if name == l.self && incomplete != nil {
			return incomplete
		}
		return do(name)
	})
	// A slow node may have used the id again. A suspect one does not count, as in all reads of the replica.
	var undecided directory.UndecidedError
	if errors.As(err, &undecided) && undecided.Suspect && (l.span.Writer().Deleted(id) || l.outvoted(undecided.Nodes)) {
		return do(l.self)
	}
	return err
}

// outvoted reports whether the replica can respond for nodes that are suspect. Every acknowledged room
// has a copy on a second node, so half of the cluster is enough.
func (l spanningRooms) outvoted(suspects []string) bool {
	spanning := l.members.Select(func(x *members.Node) bool { return (x.Spans || x.Info.Spans) && x.State() < membership.Dead })
	return 2*len(suspects) <= len(spanning)+1 && !slices.ContainsFunc(suspects, func(name string) bool { return !l.members.Replicates(name) })
}

func (l spanningRooms) knownOwner(ctx context.Context, id room.ID) (string, error) {
	if err := l.Ready(ctx); err != nil {
		return "", err
	}
	if name := l.span.Home(id); name != "" {
		return name, l.span.Rooms.ComponentsReachable(id)
	}
	return l.transparentRouting.knownOwner(ctx, id)
}

// lastHop locates spanning rooms for requests that another node has passed on. They go on only to
// an owner that this node reaches directly, so they cannot circle.
type lastHop struct{ spanningRooms }

func (l lastHop) at(ctx context.Context, id room.ID, do func(string) error) error {
	name, err := l.span.Rooms.Owner(ctx, id, false)
	if err != nil {
		return err
	}
	return do(cmp.Or(name, l.self))
}
