// Package absence restores the stored rooms of a node whose rooms do not span, and reconciles them with what
// the cluster has done while the node was stopped, paused or cut off.
//
// Invariant: what a client has deleted does not return, and of two rooms with one id exactly one yields.
package absence

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/fjord-media/fjord/cluster/internal/directory"
	"github.com/fjord-media/fjord/cluster/internal/localrooms"
	"github.com/fjord-media/fjord/cluster/internal/members"
	"github.com/fjord-media/fjord/cluster/internal/membership"
	"github.com/fjord-media/fjord/cluster/internal/roomid"
	"github.com/fjord-media/fjord/cluster/internal/tombstone"
	"github.com/fjord-media/fjord/internal/base/logx"
	"github.com/fjord-media/fjord/internal/base/run"
	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/roomactor"
)

// Without replicas, the other nodes report the rooms of an absent node as crashed. The backend may
// then delete those rooms or their peers. This file records that in tombstones, and yield.go applies
// them on the node that returns. Release 0.5.0 has also stored the creation of a room that way.
// An absent room also ends when a later room with its id is deleted or reaches its peerless timeout.
//
// A deletion is recorded also when no node seems to be absent, because a node may be unknown to this one,
// may have yet to hand its room over, or may later return to a backup.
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

// storeWait bounds how long a slow disk delays the response to a deletion while no node is known to be absent.
const storeWait = 250 * time.Millisecond

// Options of New.
type Options struct {
	Self      string
	Rooms     *roomactor.Local
	Copies    *Copies
	Custom    *roomid.Custom
	Revoke    func(ctx context.Context, id room.ID, until int64) // that of cluster.Options
	Members   *members.View
	Client    *members.Client
	Directory *directory.Directory
	Group     *run.Group
	Log       *slog.Logger
	Trouble   *logx.Repeats
}

// Reconciler reconciles the rooms of nodes that were absent. A nil one does nothing.
type Reconciler struct {
	Options
	table *tombstone.Table
	moved func(owner string, id room.ID) // see OnMoved
	// endAbsorbed applies the table to the older rooms that a room has taken over.
	endAbsorbed func(context.Context, room.ID) error
	Waiting     chan struct{} // closed when the node is ready, but still holds its stored rooms
	missed      atomic.Int64  // the tombstones since all nodes were last present
	merging     sync.Map      // the ids of the rooms that this node is handing over
}

type tombstoneEntry struct {
	Key  string
	Time int64
	// Deleted is false in a tombstone that release 0.5.0 has stored, which may stand for the creation of a room that runs.
	Deleted bool `json:",omitzero"`
	// Merging says that the newer room may have absorbed the deleted one.
	Merging bool `json:",omitzero"`
}

// New opens the tombstones in the store of Options.Copies.
func New(o Options) (*Reconciler, error) {
	// Its own tombstone protects a room that looks older than the deletion because of an offset between clocks.
	table, err := tombstone.Open(o.Copies.disk.Store, func(key string, at int64) bool {
		h, held := o.Rooms.Holding(room.ID(key))
		return held && h.Life < at
	})
	a := &Reconciler{Options: o, table: table, Waiting: make(chan struct{}), moved: func(string, room.ID) {}}
	o.Rooms.OnTimeout(func(id room.ID) { a.record(a.newEntry(id, "", time.Now())) })
	a.endAbsorbed = o.Rooms.SetDeletions(table)
	a.Directory.Rejoining.Store(table.ClusterSize() > 1)
	return a, err
}

// OnMoved sets the function that learns of a running room which has yielded to that of owner.
func (a *Reconciler) OnMoved(fn func(owner string, id room.ID)) {
	if a != nil {
		a.moved = fn
	}
}

// Handlers serve the requests of other nodes.
func (a *Reconciler) Handlers() members.Handlers {
	if a == nil {
		return nil
	}
	return members.Handlers{tombstoneAdd: members.ServeJSON(a.add), tombstoneRead: members.ServeJSON(a.read), tombstoneApply: members.ServeJSON(a.applyFor)}
}

// anyAbsent reports whether a Fjord node may have rooms and is not connected, or does not respond.
func (a *Reconciler) anyAbsent() bool {
	return len(a.Members.AllFjord())+1 < a.table.ClusterSize() ||
		len(a.Members.Select(func(x *members.Node) bool { return x.Fjord && (!x.Connected || x.PingOverdue) })) > 0
}

func (a *Reconciler) newEntry(id room.ID, member string, at time.Time) tombstoneEntry {
	key := tombstone.Key(id, member)
	_, merging := a.merging.Load(id)
	return tombstoneEntry{Key: key, Time: a.table.Next(key, at), Deleted: true, Merging: merging}
}

// ErrFoundOnFjord says that a deletion has no tombstone, because a connected node has its room.
var ErrFoundOnFjord = errors.New("a connected node has the room")

// RecordDeletion precedes the response "not found" to a deletion. If a node is known to be absent, the
// tombstone is the deletion's only effect, so the response waits until all others have stored it.
func (a *Reconciler) RecordDeletion(ctx context.Context, d localrooms.Deletion) error {
	if a == nil {
		return nil
	}
	// Not every routing mode has searched, and a tombstone must not end a room of a connected node. A room
	// that only lacks the peer may yet absorb one that has it.
	if errors.Is(d.Result, room.ErrNotFound) {
		err := a.findOnFjord(ctx, d.Room)
		if !errors.Is(err, room.ErrNotFound) {
			return cmp.Or(err, ErrFoundOnFjord)
		}
	}
	entry := a.newEntry(d.Room, d.Member, d.Began)
	if !a.anyAbsent() {
		a.record(entry)
		a.awaitRecord(ctx, entry)
		return a.enforce(ctx, entry)
	}
	if d.Member == "" && a.Revoke != nil && a.Directory.Others.EndedOnAbsentNode(d.Room) {
		a.Revoke(ctx, d.Room, d.Began.UnixMilli()) // as its own node would have
	}
	if _, err := a.add(ctx, entry); err != nil {
		return err
	}
	if !a.spread(ctx, entry) {
		time.Sleep(clockTolerance)
	}
	return nil
}

// findOnFjord returns nil if a node that applies tombstones has a room. room.ErrNotFound.
func (a *Reconciler) findOnFjord(ctx context.Context, id room.ID) error {
	if a.Rooms.Has(id) {
		return nil
	}
	rejoining := a.Directory.Rejoining.Load()
	servers := slices.DeleteFunc(a.Directory.Servers(id), func(x members.Node) bool { return x.Identified && !x.Fjord })
	_, err := a.Directory.Query(ctx, id, servers, members.SearchLimit)
	err = a.WithoutSuspects(id, err)
	if rejoining && errors.Is(err, room.ErrNotFound) {
		err = room.ErrCatchingUp
	}
	if err != nil {
		return fmt.Errorf("find room %s: %w", id, err)
	}
	return nil
}

// WithoutSuspects turns the failed search of a deletion into room.ErrNotFound if only suspect nodes have not responded.
// That is no conclusion from a timeout, because they apply the tombstone when they return. A node that has
// announced the room may still run its call, so the deletion keeps failing until that node responds or is dead.
func (a *Reconciler) WithoutSuspects(id room.ID, err error) error {
	undecided, ok := errors.AsType[directory.UndecidedError](err)
	if a == nil || !ok || !undecided.Suspect {
		return err
	}
	holders := a.Directory.Others.Holders(id)
	for _, name := range undecided.Nodes {
		x, _ := a.Members.Find(name)
		if !x.Fjord || x.Spans || x.Info.Spans || slices.Contains(holders, name) {
			return err
		}
	}
	return room.ErrNotFound
}

// RecordTwinDeletion follows a successful deletion. That of a peer matters only while its room is being handed over.
func (a *Reconciler) RecordTwinDeletion(ctx context.Context, d localrooms.Deletion) {
	if a == nil {
		return
	}
	if entry := a.newEntry(d.Room, d.Member, d.Began); d.Member == "" || entry.Merging {
		a.record(entry)
		if a.Custom.Chosen(d.Room) { // other ids are rarely used again
			a.awaitRecord(ctx, entry)
		}
	}
}

// record puts a tombstone in the table, and sends it to the other nodes. It does not block.
func (a *Reconciler) record(entry tombstoneEntry) {
	if !tombstone.Valid(entry.Key) {
		return
	}
	a.set(entry)
	a.Group.GoOwned("tombstone", nil, func(ctx context.Context) error {
		a.spread(ctx, entry)
		return nil
	})
}

// awaitRecord does not fail the deletion, because the tombstone is in memory, and its write stays queued.
func (a *Reconciler) awaitRecord(ctx context.Context, entry tombstoneEntry) {
	ctx, cancel := context.WithTimeout(ctx, storeWait)
	defer cancel()
	if err := a.table.Await(ctx, entry.Key); err != nil && ctx.Err() == nil {
		a.Trouble.Log(slog.LevelWarn, "tombstone write", "cannot store a tombstone; after a restart, an absent node may bring back a deleted room", "error", err)
	}
}

// set warns only when a node has missed more than the table holds, because a busy cluster fills the table in normal use.
func (a *Reconciler) set(entry tombstoneEntry) {
	a.table.Set(entry.Key, entry.Time)
	if !a.anyAbsent() {
		a.missed.Store(0)
	} else if a.missed.Add(1)%tombstone.Limit == 0 {
		a.table.MarkIncomplete()
		a.Log.Warn("too many rooms were deleted while a node was absent, dropping the oldest tombstones; "+
			"a node that has been absent since then may bring back a deleted room", "limit", tombstone.Limit)
	}
}

// spread reports whether all connected nodes have stored a tombstone.
func (a *Reconciler) spread(ctx context.Context, entry tombstoneEntry) bool {
	request, _ := json.Marshal(entry) // it has only plain values
	stored := 0
	for _, response := range a.Client.AskAll(ctx, tombstoneAdd, request) {
		if response.Err == nil {
			stored++
		}
	}
	return stored == len(a.Members.AllFjord())
}

func (a *Reconciler) add(ctx context.Context, entry tombstoneEntry) (bool, error) {
	if !tombstone.Valid(entry.Key) {
		return false, fmt.Errorf("invalid tombstone %.64q", entry.Key)
	}
	if h, held := a.Rooms.Holding(room.ID(entry.Key)); held && a.outlives(entry, h) && endsAtOnce(entry, h) {
		if err := a.yield(ctx, h, ""); err != nil {
			return false, err
		}
	}
	a.set(entry)
	return true, errors.Join(a.enforce(ctx, entry), a.table.Await(ctx, entry.Key))
}

// endsAtOnce reports whether a room is known to be from before a deletion that has just happened. One that
// this node has created within the last seconds may only look so, because of an offset between clocks.
func endsAtOnce(entry tombstoneEntry, h roomactor.Holding) bool {
	return h.Suspended || entry.Deleted && (h.Stored || entry.Merging || time.Since(time.UnixMicro(h.Life)) > membership.SuspectAfter)
}

// enforce removes the member of a tombstone that is in the table. A room that absorbs another reads the table,
// so the member is removed in either order.
func (a *Reconciler) enforce(ctx context.Context, entry tombstoneEntry) error {
	id, member := tombstone.Split(entry.Key)
	if member == "" {
		return nil
	}
	// Holding lists all members, which only a suspended room needs. A running room keeps its components,
	// because the request may have named one as a peer.
	_, err := a.Rooms.Get(room.WithAttendingPeers(ctx), id)
	h, held := roomactor.Holding{}, err == nil
	if !held {
		h, held = a.Rooms.Holding(id)
	}
	if !held {
		return nil
	}
	if !h.Suspended {
		err := a.Rooms.RemovePeer(ctx, id, member, "")
		if errors.Is(err, room.ErrNotFound) || errors.Is(err, room.ErrPeerNotFound) {
			return nil
		}
		return err
	}
	if !slices.Contains(h.Members, member) {
		return nil
	}
	return a.Rooms.YieldMemberAt(ctx, id, member, time.UnixMicro(entry.Time))
}

// outlives reports whether a tombstone is later than a room of this node.
func (a *Reconciler) outlives(entry tombstoneEntry, h roomactor.Holding) bool {
	return entry.Time > max(h.Life, a.table.Time(entry.Key))
}

type tombstoneQuery struct {
	From string
	Keys []string
	// Relay includes the tombstones of the nodes that the receiver reaches. The sender may not have connected to them yet.
	Relay bool `json:",omitzero"`
}

type foundTombstone struct {
	tombstoneEntry
	Owner string `json:",omitzero"` // of another room with that id
}

func (a *Reconciler) read(ctx context.Context, q tombstoneQuery) (found []foundTombstone, _ error) {
	if q.Relay {
		request, _ := json.Marshal(tombstoneQuery{From: q.From, Keys: q.Keys}) // strings
		for _, response := range a.Client.AskAll(ctx, tombstoneRead, request) {
			var theirs []foundTombstone
			if response.Err == nil && json.Unmarshal(response.JSON, &theirs) == nil {
				found = append(found, theirs...)
			}
		}
	}
	for _, key := range q.Keys {
		at := a.table.Time(key)
		if at == 0 {
			continue
		}
		x := foundTombstone{Key: key, Time: at}
		for _, name := range a.Directory.Others.Holders(room.ID(key)) {
			if name != q.From {
				x.Owner = name
			}
		}
		if a.Rooms.Has(room.ID(key)) {
			x.Owner = a.Self
		}
		found = append(found, x)
	}
	return found, nil
}
