package roomid

import (
	"context"
	"errors"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/fjord-media/fjord/cluster/internal/directory"
	"github.com/fjord-media/fjord/cluster/internal/fishjam"
	"github.com/fjord-media/fjord/cluster/internal/members"
	"github.com/fjord-media/fjord/cluster/internal/membership"
	"github.com/fjord-media/fjord/internal/base/run"
	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/roomactor"
	"github.com/fjord-media/fjord/node"
)

// idCheck is an arbiter's check that no media server has a room id.
//
// A member that times out may be frozen, or slow and creating the same room. So the arbiter decides
// without it only if a majority has responded, and none of them knows of the room or of another
// attempt to create it. Any two majorities share a node, which reports the first attempt to the second.
// Of two halves, only the one with the id's first arbiter counts as a majority. A suspect node does not
// count, so a longer partition can create an id twice, and package absence or the replicas merge the two rooms.
// Fishjam nodes record no attempts, so they do not count towards the majority.
type idCheck struct {
	ids   *Arbiter
	id    room.ID
	token string

	responded map[string]bool // by connected Fjord node, this one included
	unchecked map[string]bool // the other connected media servers, until they deny the room
	owners    map[string]bool // where a creation of the id has just ended
	taken     bool
	contested bool
}

// check returns nil for a free id, room.ErrExists or fishjam.ErrUndecided.
func (d *Arbiter) check(ctx context.Context, id room.ID, token string) error {
	c := idCheck{ids: d, id: id, token: token, responded: map[string]bool{}, unchecked: map[string]bool{}, owners: map[string]bool{}}
	c.record(d.Self, d.Claim(id, token, d.Self))
	prompt, late := d.Members.MaybeFjordByDelay(time.Now())
	for _, name := range late {
		c.responded[name] = false
	}
	for _, x := range d.Directory.Servers(id) {
		if x.Fjord || x.State() == membership.Suspect {
			continue
		}
		if c.unchecked[x.Node] = true; x.LeftOut(time.Now()) {
			late = append(late, x.Node)
		} else if !slices.Contains(prompt, x.Node) {
			prompt = append(prompt, x.Node)
		}
	}
	c.query(ctx, prompt)
	if !c.conclusive() { // only then does a frozen member delay the creation again
		c.query(ctx, late)
	}
	// A creation has ended meanwhile, so its owner may have responded before it had the room.
	delete(c.owners, d.Self)
	c.query(ctx, slices.Collect(maps.Keys(c.owners)))
	switch {
	case c.taken, d.claims.has(id):
		return room.ErrExists
	case c.conclusive():
		return nil
	}
	return fishjam.ErrUndecided
}

// conclusive reports whether the missing responses cannot change the result.
func (c *idCheck) conclusive() bool {
	missing := 0
	for _, responded := range c.responded {
		if !responded {
			missing++
		}
	}
	if missing+len(c.unchecked) == 0 {
		return true
	}
	first := ArbiterOf(c.id, c.ids.Self, slices.Collect(maps.Keys(c.responded)))
	return !c.contested && (2*missing < len(c.responded) || 2*missing == len(c.responded) && c.responded[first])
}

func (c *idCheck) record(name string, claim fishjam.Claim) {
	c.responded[name] = true
	c.taken = c.taken || claim.Taken
	c.contested = c.contested || claim.Contested || claim.Owner != ""
	if claim.Owner != "" {
		c.owners[claim.Owner] = true
	}
}

func (c *idCheck) query(ctx context.Context, names []string) {
	if c.taken || len(names) == 0 {
		return
	}
	d := c.ids
	others := d.Members.List(func(x *members.Node) bool { return !x.Fjord && slices.Contains(names, x.Node) })
	var g run.Parallel
	g.Go(func() error {
		_, err := d.Directory.Query(ctx, c.id, others, d.ClaimLimit)
		return err
	})
	c.queryClaims(ctx, slices.DeleteFunc(slices.Clone(names), func(name string) bool {
		x := d.Members.Get(name)
		return x.Settled() && !x.Fjord
	}))
	err := g.Wait()
	c.taken = c.taken || err == nil
	for _, name := range names {
		delete(c.unchecked, name)
	}
	if undecided := (directory.UndecidedError{}); errors.As(err, &undecided) {
		for _, name := range undecided.Nodes {
			c.unchecked[name] = true
		}
	}
}

func (c *idCheck) queryClaims(ctx context.Context, names []string) {
	d := c.ids
	limit := d.ClaimLimit + d.Members.Margin(names...)
	limited, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	for _, res := range d.Client.Claims(limited, names, c.id, c.token) {
		x := d.Members.Get(res.Node)
		switch {
		case res.Err == nil:
			c.record(res.Node, res.Value)
		case !x.Fjord, errors.Is(res.Err, node.ErrNoConnection):
			delete(c.responded, res.Node)
		default:
			c.responded[res.Node] = false
		}
		// An exclusion is not extended, because the member may be fast enough for placement.
		if errors.Is(res.Err, context.DeadlineExceeded) && ctx.Err() == nil && !x.LeftOut(time.Now()) {
			d.Members.Missed(res.Node, time.Now())
			d.Log.Warn("room ID check timed out", "node", res.Node, "limit", limit)
		}
	}
}

// recentClaims are the ids that arbiters have checked within the last room.Lease. They cover the
// time until a new room's first event reaches this node.
type recentClaims struct {
	mu     sync.Mutex
	tokens map[room.ID]string // "" once there were two
	queue  []recentClaim      // in order of expiry
}

type recentClaim struct {
	id    room.ID
	until time.Time
}

// add records an attempt to create a room, and reports whether there was another. Later attempts do
// not extend the record, or a client's retries would block the id for as long as a node is frozen.
func (r *recentClaims) add(id room.ID, token string, now time.Time) (contested bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for len(r.queue) > 0 && (len(r.queue) >= roomactor.MaxReservations || !now.Before(r.queue[0].until)) {
		delete(r.tokens, r.queue[0].id)
		r.queue = r.queue[1:]
	}
	if len(r.queue) == 0 {
		r.tokens = map[room.ID]string{}
	}
	first, found := r.tokens[id]
	if !found {
		r.tokens[id] = token
		r.queue = append(r.queue, recentClaim{id, now.Add(roomactor.Lease)})
	} else if first != token {
		r.tokens[id] = ""
	}
	return r.tokens[id] == ""
}

// ReportTwins looks for rooms with client-given ids that run on both sides of a
// link that has just come up. Package absence merges them.
func (d *Arbiter) ReportTwins(ctx context.Context, name string) {
	ids, err := d.Client.CustomRooms(ctx, name)
	if err != nil {
		d.Log.Debug("rooms with ids of clients are not known", "node", name, "error", err)
		return
	}
	for _, id := range ids {
		if d.Directory.Has(id) && !d.Members.Replicates(name) {
			d.Log.Error("room exists on two nodes, created during a network partition; the two merge, unless a node runs Fishjam",
				"room_id", id, "node", d.Self, "other_node", name)
		}
	}
}
