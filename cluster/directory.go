package cluster

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"time"

	"github.com/fjord-media/fjord/cluster/internal/members"
	"github.com/fjord-media/fjord/cluster/internal/membership"
	"github.com/fjord-media/fjord/cluster/internal/remoterooms"
	"github.com/fjord-media/fjord/internal/base/logx"
	"github.com/fjord-media/fjord/internal/base/run"
	"github.com/fjord-media/fjord/node"
	"github.com/fjord-media/fjord/room"
)

// directory finds the node of a room among all media servers, Fishjam included. Routing, join
// tokens, the Erlang API and the check of a new id all use it.
//
// Invariant: room.ErrNotFound means that each media server has denied the room, or is dead.
type directory struct {
	self    string
	client  *members.Client
	members *members.View
	others  *remoterooms.Table
	has     func(room.ID) bool // on this node
	trouble *logx.Repeats
	// rejoining reports whether the node has yet to find the other members after its start.
	rejoining func() bool
}

// undecidedError says that only nodes which have not responded can have a room.
type undecidedError struct {
	nodes []string
	// suspect says that all of them have lost their connection or their heartbeats, so none is merely slow.
	suspect bool
}

func (e undecidedError) Error() string { return "no response from " + strings.Join(e.nodes, ", ") }
func (undecidedError) Unwrap() error   { return room.ErrUnreachable }

// known returns the connected node that has announced a room. The room may have ended since.
func (d *directory) known(id room.ID) (string, bool) {
	if d.has(id) {
		return d.self, true
	}
	return d.others.Owner(id)
}

// holders lists the nodes that have announced a room and are not dead, connected or not.
func (d *directory) holders(id room.ID) []members.Node {
	names := d.others.Holders(id)
	return d.members.Select(func(x *members.Node) bool { return x.State() < membership.Dead && slices.Contains(names, x.Node) })
}

// servers lists the nodes that are not dead and may have rooms, or this room.
func (d *directory) servers(id room.ID) []members.Node {
	holders, now := d.others.Holders(id), time.Now()
	return d.members.Select(func(x *members.Node) bool {
		return x.State() < membership.Dead && (x.IsServer() || x.Spans || members.IsProbing(x, now) || slices.Contains(holders, x.Node))
	})
}

// search queries all media servers. room.ErrNotFound, undecidedError.
func (d *directory) search(ctx context.Context, id room.ID) (string, error) {
	before, _ := d.known(id)
	if before == d.self {
		return before, nil
	}
	rejoining := d.rejoining()
	name, err := d.query(ctx, id, d.servers(id), members.SearchLimit)
	if rejoining && errors.Is(err, room.ErrNotFound) {
		return "", room.ErrCatchingUp
	}
	if after, ok := d.known(id); err != nil && ok && after != before { // it was created meanwhile
		return after, nil
	}
	if errors.Is(err, room.ErrUnreachable) && ctx.Err() == nil {
		d.trouble.Log(slog.LevelWarn, "lookup "+err.Error(), "cannot determine whether a room exists", "room_id", id, "error", err)
	}
	return name, err
}

// hint is search for a caller that concludes nothing from a failure, and so does not wait for slow nodes.
func (d *directory) hint(ctx context.Context, id room.ID) (string, bool) {
	announced, known := d.known(id)
	now := time.Now()
	if known && !d.members.Get(announced).Responds(now) {
		return announced, true
	}
	prompt := slices.DeleteFunc(d.servers(id), func(x members.Node) bool { return !x.Responds(now) })
	name, err := d.query(ctx, id, prompt, members.FindLimit)
	if known && errors.Is(err, room.ErrUnreachable) {
		return announced, true
	}
	return name, err == nil
}

// checkAnnounced returns nil unless a node that has announced a room still has it (room.ErrExists)
// or may have it (undecidedError).
func (d *directory) checkAnnounced(ctx context.Context, id room.ID, limit time.Duration) error {
	name, err := d.query(ctx, id, d.holders(id), limit)
	switch {
	case err == nil:
		return fmt.Errorf("room %s on %s: %w", id, name, room.ErrExists)
	case errors.Is(err, room.ErrNotFound):
		return nil
	}
	return fmt.Errorf("room %s: %w", id, err)
}

// query returns the first of some servers that reports a room. room.ErrNotFound, undecidedError.
func (d *directory) query(ctx context.Context, id room.ID, servers []members.Node, limit time.Duration) (string, error) {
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
	undecided := undecidedError{suspect: true}
	for i, err := range results {
		if err == nil {
			return servers[i].Node, nil
		}
		if x, _ := d.members.Find(servers[i].Node); !errors.Is(err, room.ErrNotFound) && x.State() < membership.Dead {
			undecided.nodes = append(undecided.nodes, servers[i].Node)
			undecided.suspect = undecided.suspect && (x.State() == membership.Suspect || errors.Is(err, node.ErrNoConnection))
		}
	}
	if len(undecided.nodes) > 0 {
		return "", undecided
	}
	return "", room.ErrNotFound
}

// queryOne returns nil if a server has a room, and room.ErrNotFound if it denies that.
func (d *directory) queryOne(ctx context.Context, id room.ID, x *members.Node, limit time.Duration) error {
	if x.State() >= membership.Suspect {
		return node.ErrNoConnection
	}
	name, excluded := x.Node, x.LeftOut(time.Now())
	if excluded {
		limit = min(limit, members.FindLimit)
	}
	limit += d.members.Margin(name)
	limited, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	var err error
	if x.Settled() {
		err = d.client.Find(limited, x.Remote, id)
	} else {
		err = d.client.FindUnprobed(limited, name, id)
	}
	// An exclusion is not extended, because the member may be fast enough for placement.
	if errors.Is(err, context.DeadlineExceeded) && ctx.Err() == nil && !excluded && d.members.Missed(name, time.Now()) {
		d.trouble.Log(slog.LevelWarn, name+" lookup", "room lookup timed out", "node", name, "limit", limit)
	}
	return err
}
