package cluster

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"time"

	"github.com/fjord-media/fjord/cluster/internal/fishjam"
	"github.com/fjord-media/fjord/cluster/internal/tombstone"
	"github.com/fjord-media/fjord/room"
)

// The rooms of a node that returns yield to what has happened without it: see absence.go.

const (
	tombstonePage  = 2000 // keys in one request
	tombstoneRetry = time.Second
	// returnLimit is how long a starting node waits for the others. One that does not know them
	// must wait for their next attempt to connect, whose backoff is at most 30 s.
	returnLimit = 35 * time.Second
	// returnDelay is how much of that may delay the start of the node.
	returnDelay = 2 * time.Second
	returnPoll  = 10 * time.Millisecond
)

type applyRequest struct {
	From        string
	ClusterSize int
}

// exchange has this node and one that has connected apply each other's tombstones. It precedes the
// request for that node's rooms, so that no room is announced only to yield.
func (a *absence) exchange(ctx context.Context, name string, info fishjam.Info) {
	if a == nil {
		return
	}
	a.table.RaiseClusterSize(len(a.members.allFjord()) + 1)
	applied := a.applyFrom(name)
	ctx, cancel := context.WithTimeout(ctx, listLimit+a.margin(name)) // the rest of the probe needs time too
	defer cancel()
	if !info.Spans {
		// After a failure, that node's own probe still starts it.
		_ = a.askJSON(ctx, name, tombstoneApply, applyRequest{a.self, a.table.ClusterSize()}, new(bool))
	}
	select {
	case <-applied:
	case <-ctx.Done():
	}
}

func (a *absence) applyFor(ctx context.Context, request applyRequest) (bool, error) {
	a.table.RaiseClusterSize(request.ClusterSize)
	select {
	case <-a.applyFrom(request.From):
		return true, nil
	case <-ctx.Done():
		return false, ctx.Err()
	}
}

// applyFrom applies the tombstones of a node once for each connection, and closes the channel afterwards.
func (a *absence) applyFrom(name string) <-chan struct{} {
	c := a.members.connection(name)
	if c == nil {
		disconnected := make(chan struct{})
		close(disconnected)
		return disconnected
	}
	c.applyOnce.Do(func() {
		c.applied = make(chan struct{})
		a.group.Go("tombstones", func(ctx context.Context) error {
			defer close(c.applied)
			for err := a.apply(ctx, name); err != nil && a.members.connection(name) == c; err = a.apply(ctx, name) {
				a.memberFailed(slog.LevelWarn, "cannot apply the tombstones of a member, retrying", name, err)
				select {
				case <-ctx.Done():
					return nil
				case <-time.After(tombstoneRetry):
				}
			}
			return nil
		})
	})
	return c.applied
}

func (a *absence) apply(ctx context.Context, name string) error {
	holdings := a.rooms.Holdings()
	if err := a.compareDisks(ctx, name, holdings); err != nil {
		return err
	}
	var keys []string
	for id, h := range holdings {
		keys = append(keys, tombstone.Key(id, ""))
		for _, member := range h.Members {
			keys = append(keys, tombstone.Key(id, member))
		}
	}
	for page := range slices.Chunk(keys, tombstonePage) {
		var found []foundTombstone
		err := a.askJSON(ctx, name, tombstoneRead, tombstoneQuery{a.self, page}, &found)
		if errors.Is(err, ErrUnknownQuestion) {
			return nil
		}
		for _, x := range found {
			id, _ := tombstone.Split(x.Key)
			if h, held := holdings[id]; held && a.outlives(x.tombstoneEntry, h) {
				err = errors.Join(err, a.applyOne(ctx, x, h))
			}
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func (a *absence) applyOne(ctx context.Context, x foundTombstone, h room.Holding) error {
	_, member := tombstone.Split(x.Key)
	if member == "" {
		return a.yield(ctx, h, x.Owner)
	}
	a.log.Info("Removing a peer or component that was deleted while this node was absent", "room_id", h.ID, "id", member)
	return a.rooms.YieldMember(ctx, h.ID, member)
}

// yield ends a room. successor is the node of a newer room with its id, if one is known.
func (a *absence) yield(ctx context.Context, h room.Holding, successor string) error {
	ended, err := a.rooms.Yield(ctx, h.ID, h.Life, successor != "")
	if ended {
		a.log.Warn("room dropped, because it was deleted or created again while this node was absent, or another node has the later copy", "room_id", h.ID, "new_node", successor)
	}
	return err
}

// announced takes a room that another node has created or restored. It does not block.
func (a *absence) announced(name string, id room.ID) {
	if a == nil {
		return
	}
	if _, held := a.rooms.Holding(id); held {
		a.group.Go("compare rooms", func(ctx context.Context) error {
			a.compareTwins(ctx, name, id)
			return nil
		})
	}
}

// compareTwins has a room yield to a newer one of another node. That covers the creations that leave no
// tombstone: through Fishjam or an older release, beside a drained node, and as a connection breaks.
// Both nodes compare the same two lives, so exactly one yields.
func (a *absence) compareTwins(ctx context.Context, name string, id room.ID) {
	if a == nil {
		return
	}
	h, held := a.rooms.Holding(id)
	other, connected := a.members.find(name)
	if !held || !connected {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, forwardLimit+a.margin(name))
	defer cancel()
	life, err := roomsOn(a.client, other).Life(ctx, id)
	// A node that reports no life stores no rooms, so its room is newer than a suspended one.
	yields := life > h.Life || life == 0 && h.Suspended
	if err == nil && life == h.Life {
		yields, err = a.prevails(ctx, name, id)
	}
	if err == nil && yields {
		if err = a.yield(ctx, h, name); !h.Suspended {
			a.moved(name, id)
		}
	}
	if err != nil && !errors.Is(err, room.ErrNotFound) {
		a.log.Warn("cannot compare a stored room with that of another node", "room_id", id, "node", name, "error", err)
	}
}

// awaitCluster returns when the stored rooms have yielded to all nodes that can be reached.
func (a *absence) awaitCluster(ctx context.Context, explored func() (done, named bool)) {
	defer a.rejoining.Store(false)
	began, slow := time.Now(), false
	for !a.caughtUp(explored) && ctx.Err() == nil {
		switch waited := time.Since(began); {
		case waited > returnLimit:
			a.log.Warn("no other node has responded, so this node starts alone; stored rooms that were deleted meanwhile end when a node connects")
			if len(a.members.allFjord()) == 0 {
				a.table.ResetClusterSize()
			}
			return
		case waited > returnDelay && !slow:
			slow = true
			close(a.waiting)
			a.log.Info("Waiting for the other nodes; until then stored rooms, unknown rooms and custom room ids get 503", "limit", returnLimit)
		}
		time.Sleep(returnPoll)
	}
}

// awaitDiscovery is awaitCluster for a node without stored rooms that has never been in a cluster. It would
// take the rooms of the nodes that it is about to reach for missing. A silent host delays it only briefly.
func (a *absence) awaitDiscovery(ctx context.Context, explored func() (done, named bool)) {
	for began := time.Now(); !a.caughtUp(explored) && ctx.Err() == nil && time.Since(began) < returnDelay; {
		time.Sleep(returnPoll)
	}
}

func (a *absence) caughtUp(explored func() (done, named bool)) bool {
	done, named := explored()
	if !done || !named && a.table.ClusterSize() > 1 {
		return false
	}
	now := time.Now()
	for _, x := range a.members.list(func(*member) bool { return true }) {
		if isProbing(&x, now) || x.Probed && !x.NotServer() && !x.Identified || x.Fjord && !isClosed(a.applyFrom(x.Node)) {
			return false
		}
	}
	return true
}

func isClosed(c <-chan struct{}) bool {
	select {
	case <-c:
		return true
	default:
		return false
	}
}
