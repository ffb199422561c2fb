package roomid

import (
	"sync"
	"time"

	"github.com/fjord-media/fjord/cluster/internal/fishjam"
	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/rules/project"
)

// claims are the client-given ids for which this node has a creation under way
// as the entry node. Arbiters ask all Fjord members for theirs before they
// grant an id, so that an arbiter that takes over from a dead one knows what
// that one granted.
type claims struct {
	has func(room.ID) bool // rooms that live here
	// linger is how long a finished creation is reported to arbiters: longer than their check lasts.
	linger func() time.Duration

	mu     sync.Mutex
	active map[room.ID]*claim
	made   map[room.ID]madeClaim
}

type claim struct {
	token   string
	arbiter string // the node asked to reserve the id
	granted bool
	void    bool // another arbiter decides about the id by now
}

type madeClaim struct {
	owner string
	until time.Time
}

func newClaims(has func(room.ID) bool, linger func() time.Duration) *claims {
	return &claims{has: has, linger: linger, active: map[room.ID]*claim{}, made: map[room.ID]madeClaim{}}
}

// begin opens a claim; false when one for the same id is open.
func (c *claims) begin(id room.ID, token string) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.active[id] != nil {
		return false
	}
	c.active[id] = &claim{token: token}
	return true
}

// ask notes which arbiter is asked now.
func (c *claims) ask(id room.ID, arbiter string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if x := c.active[id]; x != nil {
		x.arbiter, x.void = arbiter, false
	}
}

// grant accepts an arbiter's word; false when it came too late: another arbiter
// has asked for the id meanwhile and was told that nobody holds it.
func (c *claims) grant(id room.ID) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	x := c.active[id]
	if x == nil || x.void {
		return false
	}
	x.granted = true
	return true
}

// end closes a claim; owner is where the room was made, "" when it was not.
func (c *claims) end(id room.ID, owner string) {
	now, linger := time.Now(), c.linger()
	c.mu.Lock()
	defer c.mu.Unlock()
	delete(c.active, id)
	for old, m := range c.made {
		if m.until.Before(now) {
			delete(c.made, old)
		}
	}
	if owner != "" {
		c.made[id] = madeClaim{owner: owner, until: now.Add(linger)}
	}
}

// query answers arbiter, which is about to grant id to token.
func (c *claims) query(id room.ID, token, arbiter string) fishjam.Claim {
	if c.has(id) {
		return fishjam.Claim{Taken: true}
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if x := c.active[id]; x != nil && x.token != token {
		if x.granted {
			return fishjam.Claim{Taken: true}
		}
		if x.arbiter != arbiter {
			x.void = true
		}
	}
	if m, ok := c.made[id]; ok && time.Now().Before(m.until) {
		return fishjam.Claim{Owner: m.owner}
	}
	return fishjam.Claim{}
}

// Custom remembers which rooms of this node have client-given ids: only
// those can exist twice after a split.
type Custom struct {
	has func(room.ID) bool

	mu    sync.Mutex
	ids   map[room.ID]struct{}
	prune int // size at which ended rooms are dropped
}

const customPruneMin = 1024

// NewCustom makes one. has reports whether a room is on this node.
func NewCustom(has func(room.ID) bool) *Custom {
	return &Custom{has: has, ids: map[room.ID]struct{}{}, prune: customPruneMin}
}

// Add records the id of a new room.
func (c *Custom) Add(id room.ID) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.ids[id] = struct{}{}
	if len(c.ids) >= c.prune {
		c.sweep()
		c.prune = max(2*len(c.ids), customPruneMin)
	}
}

func (c *Custom) contains(id room.ID) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	_, found := c.ids[id]
	return found
}

func (c *Custom) sweep() {
	for id := range c.ids {
		if !c.has(id) {
			delete(c.ids, id)
		}
	}
}

// List gives the ids of rooms that still live.
func (c *Custom) List() []room.ID {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.sweep()
	ids := make([]room.ID, 0, len(c.ids))
	for id := range c.ids {
		ids = append(ids, id)
	}
	return ids
}

// Chosen reports whether a client may have chosen the id of a room of this node.
func (c *Custom) Chosen(id room.ID) bool { return !ServerMade(id) || c.contains(id) }

// LooksGenerated is ServerMade that includes the ids of projects and of request routing.
func LooksGenerated(id room.ID) bool {
	local := room.ID(project.Local(id))
	name, isRouted := fishjam.NodeOfID(local)
	return ServerMade(local) || (isRouted && len(local) == len(fishjam.RoutedID(name)))
}

// ServerMade says whether an id looks like those that servers make (UUID v4 in
// lower case): the requests of other generations do not tell whose choice it was.
func ServerMade(id room.ID) bool {
	if len(id) != 36 || id[14] != '4' {
		return false
	}
	for i := range len(id) {
		c := id[i]
		if dash := i == 8 || i == 13 || i == 18 || i == 23; dash {
			if c != '-' {
				return false
			}
		} else if (c < '0' || c > '9') && (c < 'a' || c > 'f') {
			return false
		}
	}
	return true
}
