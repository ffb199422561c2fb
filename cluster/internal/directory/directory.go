// Package directory finds the node of a room among all media servers, Fishjam included. Routing, join
// tokens, the Erlang API and the check of a new id all use it.
//
// Invariant: room.ErrNotFound means that each media server has denied the room, or is dead.
package directory

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/fjord-media/fjord/cluster/internal/members"
	"github.com/fjord-media/fjord/cluster/internal/membership"
	"github.com/fjord-media/fjord/cluster/internal/remoterooms"
	"github.com/fjord-media/fjord/internal/base/logx"
	"github.com/fjord-media/fjord/internal/base/run"
	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/node"
)

// Directory searches the media servers for a room.
type Directory struct {
	Self    string
	Client  *members.Client
	Members *members.View
	Others  *remoterooms.Table
	Has     func(room.ID) bool // on this node
	Trouble *logx.Repeats
	// Rejoining is true from the start of a node that was in a cluster until it has found the other members.
	// Package absence writes it.
	Rejoining atomic.Bool
}

// UndecidedError says that only nodes which have not responded can have a room.
type UndecidedError struct {
	Nodes []string
	// Suspect says that all of them have lost their connection or their heartbeats, so none is merely slow.
	Suspect bool
}

func (e UndecidedError) Error() string { return "no response from " + strings.Join(e.Nodes, ", ") }
func (UndecidedError) Unwrap() error   { return room.ErrUnreachable }

// Known returns the connected node that has announced a room. The room may have ended since. Of several nodes it
// prefers one that responds, because the others may have yet to announce that end.
func (d *Directory) Known(id room.ID) (string, bool) {
	if d.Has(id) {
		return d.Self, true
	}

	name, known := d.Others.Owner(id)
	responds := func(node string) bool { return d.Members.Get(node).Responds(time.Now()) }
	if !known || responds(name) {
		return name, known
	}

	holders := d.Others.Holders(id)
	if i := slices.IndexFunc(holders, responds); i >= 0 {
		return holders[i], true
	}
	return name, true
}

// Holders lists the nodes that have announced a room and are not dead, connected or not.
func (d *Directory) Holders(id room.ID) []members.Node {
	names := d.Others.Holders(id)
	return d.Members.Select(func(x *members.Node) bool { return x.State() < membership.Dead && slices.Contains(names, x.Node) })
}

// Servers lists the nodes that are not dead and may have rooms, or this room.
func (d *Directory) Servers(id room.ID) []members.Node {
	holders, now := d.Others.Holders(id), time.Now()
	return d.Members.Select(func(x *members.Node) bool {
		return x.State() < membership.Dead && (x.IsServer() || x.Spans || members.IsProbing(x, now) || slices.Contains(holders, x.Node))
	})
}

// Search queries all media servers. room.ErrNotFound, UndecidedError.
func (d *Directory) Search(ctx context.Context, id room.ID) (string, error) {
	before, _ := d.Known(id)
	if before == d.Self {
		return before, nil
	}
	rejoining := d.Rejoining.Load()
	name, err := d.Query(ctx, id, d.Servers(id), members.SearchLimit)
	if rejoining && errors.Is(err, room.ErrNotFound) {
		return "", room.ErrCatchingUp
	}
	if after, ok := d.Known(id); err != nil && ok && after != before { // it was created meanwhile
		return after, nil
	}
	if errors.Is(err, room.ErrUnreachable) && ctx.Err() == nil {
		d.Trouble.Log(slog.LevelWarn, "lookup "+err.Error(), "cannot determine whether a room exists", "room_id", id, "error", err)
	}
	return name, err
}

// Hint is Search for a caller that concludes nothing from a failure, and so does not wait for slow nodes.
func (d *Directory) Hint(ctx context.Context, id room.ID) (string, bool) {
	announced, known := d.Known(id)
	now := time.Now()
	if known && !d.Members.Get(announced).Responds(now) {
		return announced, true
	}
	prompt := slices.DeleteFunc(d.Servers(id), func(x members.Node) bool { return !x.Responds(now) })
	name, err := d.Query(ctx, id, prompt, members.FindLimit)
	if known && errors.Is(err, room.ErrUnreachable) {
		return announced, true
	}
	return name, err == nil
}

// CheckAnnounced returns nil unless a node that has announced a room still has it (room.ErrExists)
// or may have it (UndecidedError).
func (d *Directory) CheckAnnounced(ctx context.Context, id room.ID, limit time.Duration) error {
	name, err := d.Query(ctx, id, d.Holders(id), limit)
	switch {
	case err == nil:
		return fmt.Errorf("room %s on %s: %w", id, name, room.ErrExists)
	case errors.Is(err, room.ErrNotFound):
		return nil
	}
	return fmt.Errorf("room %s: %w", id, err)
}

// Query returns the first of some servers that reports a room. room.ErrNotFound, UndecidedError.
func (d *Directory) Query(ctx context.Context, id room.ID, servers []members.Node, limit time.Duration) (string, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	results := make([]error, len(servers))
	var g run.Parallel
	for i := range servers {
		g.Go(func() error {
			if results[i] = d.queryOne(ctx, id, &servers[i], limit); results[i] == nil {
				cancel()
			}
			return nil
		})
	}
	_ = g.Wait() // never fails: errors are in results
	undecided := UndecidedError{Suspect: true}
	for i, err := range results {
		if err == nil {
			return servers[i].Node, nil
		}
		if x, _ := d.Members.Find(servers[i].Node); !errors.Is(err, room.ErrNotFound) && x.State() < membership.Dead {
			undecided.Nodes = append(undecided.Nodes, servers[i].Node)
			undecided.Suspect = undecided.Suspect && (x.State() == membership.Suspect || errors.Is(err, node.ErrNoConnection))
		}
	}
	if len(undecided.Nodes) > 0 {
		return "", undecided
	}
	return "", room.ErrNotFound
}

// queryOne returns nil if a server has a room, and room.ErrNotFound if it denies that.
func (d *Directory) queryOne(ctx context.Context, id room.ID, x *members.Node, limit time.Duration) error {
	if x.State() >= membership.Suspect {
		return node.ErrNoConnection
	}
	name, excluded := x.Node, x.LeftOut(time.Now())
	if excluded {
		limit = min(limit, members.FindLimit)
	}
	limit += d.Members.Margin(name)
	limited, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	var err error
	if x.Settled() {
		err = d.Client.Find(limited, x.Remote, id)
	} else {
		err = d.Client.FindUnprobed(limited, name, id)
	}
	// An exclusion is not extended, because the member may be fast enough for placement.
	if errors.Is(err, context.DeadlineExceeded) && ctx.Err() == nil && !excluded && d.Members.Missed(name, time.Now()) {
		d.Trouble.Log(slog.LevelWarn, name+" lookup", "room lookup timed out", "node", name, "limit", limit)
	}
	return err
}
