package cluster

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"sync/atomic"
	"time"

	"github.com/fjord-media/fjord/cluster/internal/tombstone"
	"github.com/fjord-media/fjord/room"
)

// Without replicas, the other nodes report the rooms of an absent node as crashed. The backend may
// then delete those rooms or their peers. This file records that in tombstones, and yield.go applies
// them on the node that returns. Release 0.5.0 also records the creation of a room that way.
//
// A room yields only to a tombstone that is later than both the room and its own node's tombstone.
// Every connected node gets each tombstone, so an offset between clocks cannot end a room that was
// created afterwards.

// The requests between nodes.
const (
	tombstoneAdd   = "tombstone_add"
	tombstoneRead  = "tombstone_read"
	tombstoneApply = "tombstone_apply"
)

// clockTolerance delays the response to a deletion whose tombstone a connected node lacks, so that the
// next room with that id is later by that node's clock too.
const clockTolerance = 250 * time.Millisecond

// absence reconciles the rooms of nodes that were absent. A nil one does nothing.
type absence struct {
	*Router
	table  *tombstone.Table
	rooms  *room.Local
	copies *storedCopies
	askAll func(ctx context.Context, request string, args []byte) []Answer
	moved  func(owner string, id room.ID) // notifies the other nodes
	// rejoining is true from the start of a node that was in a cluster until it is ready.
	rejoining atomic.Bool
	waiting   chan struct{} // closed when the node is ready, but still holds its stored rooms
}

type tombstoneEntry struct {
	Key  string
	Time int64
}

func newAbsence(c *Cluster, opts Options, copies *storedCopies) (*absence, error) {
	local, ok := opts.Local.(*room.Local)
	if !ok || opts.Spanning != nil {
		return nil, nil //nolint:nilnil // the replica has tombstones of its own
	}
	table, err := tombstone.Open(opts.Store, c.log)
	a := &absence{
		Router: c.router, table: table, rooms: local, copies: copies, askAll: c.Ask, waiting: make(chan struct{}),
		moved: func(owner string, id room.ID) {
			if c.pubsub != nil {
				c.pubsub.TellRoomsMoved(c.router.members.allFjord(), owner, []room.ID{id})
			}
		},
	}
	local.OnTimeout(func(id room.ID) { c.router.deleteTwin(id, time.Now()) })
	a.rejoining.Store(table.ClusterSize() > 1)
	return a, err
}

// isRejoining reports whether rooms may exist on nodes that this one does not know yet.
func (a *absence) isRejoining() bool { return a != nil && a.rejoining.Load() }

// withRequests adds the requests of other nodes.
func (a *absence) withRequests(others Questions) Questions {
	if a == nil {
		return others
	}
	all := Questions{tombstoneAdd: serveJSON(a.add), tombstoneRead: serveJSON(a.read), tombstoneApply: serveJSON(a.applyFor)}
	maps.Copy(all, others)
	return all
}

func serveJSON[In, Out any](serve func(context.Context, In) (Out, error)) func(context.Context, []byte) ([]byte, error) {
	return func(ctx context.Context, request []byte) ([]byte, error) {
		var in In
		if err := json.Unmarshal(request, &in); err != nil {
			return nil, err
		}
		out, err := serve(ctx, in)
		if err != nil {
			return nil, err
		}
		return json.Marshal(out)
	}
}

func (a *absence) askJSON(ctx context.Context, name, request string, in, out any) error {
	args, _ := json.Marshal(in) // strings and integers
	response, err := a.askNode(ctx, name, request, args)
	if err != nil {
		return err
	}
	return json.Unmarshal(response, out)
}

// anyAbsent reports whether a Fjord node may have rooms and is not connected, or does not respond.
func (a *absence) anyAbsent() bool {
	return len(a.members.allFjord())+1 < a.table.ClusterSize() ||
		len(a.members.Select(func(x *member) bool { return x.Fjord && (!x.Connected || x.PingOverdue) })) > 0
}

// recordDeletion precedes the response "not found" to a deletion.
func (a *absence) recordDeletion(ctx context.Context, d deletion) error {
	key := tombstone.Key(d.room, d.member)
	if a == nil || !a.anyAbsent() {
		return nil
	}
	// Not every routing mode has searched, and a tombstone must not end a room of a connected node. A room
	// that only lacks the peer may yet absorb one that has it.
	if errors.Is(d.result, room.ErrNotFound) {
		if _, err := a.directory.search(ctx, d.room); err == nil {
			return nil
		} else if !errors.Is(err, room.ErrNotFound) {
			return fmt.Errorf("find room %s: %w", d.room, err)
		}
	}
	if d.member == "" && a.local.revoke != nil && a.others.EndedOnAbsentNode(d.room) {
		a.local.revoke(ctx, d.room, d.began.UnixMilli()) // as its own node would have
	}
	everywhere, err := a.spread(ctx, tombstoneEntry{key, a.table.Next(key, d.began)})
	if !everywhere {
		time.Sleep(clockTolerance)
	}
	return err
}

// recordTwinDeletion does not delay the response, because the room that the client knows has ended.
func (a *absence) recordTwinDeletion(id room.ID, began time.Time) {
	key := tombstone.Key(id, "")
	if a == nil || !tombstone.Valid(key) || !a.anyAbsent() {
		return
	}
	entry := tombstoneEntry{key, a.table.Next(key, began)}
	a.group.Go("tombstone", func(ctx context.Context) error {
		if _, err := a.spread(ctx, entry); err != nil && ctx.Err() == nil {
			a.log.Warn("cannot store a tombstone; an absent node may bring back another room with this id", "room_id", id, "error", err)
		}
		return nil
	})
}

// spread stores a tombstone here, and then on the other nodes.
func (a *absence) spread(ctx context.Context, entry tombstoneEntry) (everywhere bool, err error) {
	if _, err := a.add(ctx, entry); err != nil {
		return false, err
	}
	request, _ := json.Marshal(entry) // a string and an integer
	stored := 0
	for _, response := range a.askAll(ctx, tombstoneAdd, request) {
		if response.Err == nil {
			stored++
		}
	}
	return stored == len(a.members.allFjord()), nil
}

func (a *absence) add(ctx context.Context, entry tombstoneEntry) (bool, error) {
	if !tombstone.Valid(entry.Key) {
		return false, fmt.Errorf("invalid tombstone %.64q", entry.Key)
	}
	// A drained node is connected, but its ids are free.
	if h, ok := a.rooms.Holding(room.ID(entry.Key)); ok && h.Suspended && a.outlives(entry, h) {
		if err := a.yield(ctx, h, ""); err != nil {
			return false, err
		}
	}
	return true, a.table.Add(ctx, entry.Key, entry.Time)
}

// outlives reports whether a tombstone is later than a room of this node.
func (a *absence) outlives(entry tombstoneEntry, h room.Holding) bool {
	return entry.Time > max(h.Life, a.table.Time(entry.Key))
}

type tombstoneQuery struct {
	From string
	Keys []string
}

type foundTombstone struct {
	tombstoneEntry
	Owner string `json:",omitzero"` // of another room with that id
}

func (a *absence) read(_ context.Context, q tombstoneQuery) (found []foundTombstone, _ error) {
	for _, key := range q.Keys {
		at := a.table.Time(key)
		if at == 0 {
			continue
		}
		x := foundTombstone{tombstoneEntry: tombstoneEntry{key, at}}
		for _, name := range a.others.Holders(room.ID(key)) {
			if name != q.From {
				x.Owner = name
			}
		}
		if a.rooms.Has(room.ID(key)) {
			x.Owner = a.self
		}
		found = append(found, x)
	}
	return found, nil
}
