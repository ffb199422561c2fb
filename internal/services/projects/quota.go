package projects

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/rules/project"
	"github.com/fjord-media/fjord/internal/state/nodes"
)

// askLimit bounds the wait for the other nodes. Those that do not respond count as empty, so that
// their fault refuses no request.
const askLimit = 500 * time.Millisecond

// Count returns how many rooms or peers of a project a node has, if the further ones are among them.
type Count func(p project.ID, further ...string) int

// Quota enforces one limit of the projects. Each node counts what it has itself, so there is no total that could
// drift. Requests that reach different nodes at the same moment can exceed the limit together.
type Quota struct {
	registry *Registry
	what     string
	reached  error
	limitOf  func(Settings) int
	count    Count
	// needsProject refuses a mistyped prefix. A peer needs no such check, because its room exists.
	needsProject bool

	mu       sync.Mutex
	reserved project.Index[string, int] // how many requests hold a place for each key
}

// RoomQuota takes the ids of rooms as keys.
func (r *Registry) RoomQuota(count Count) *Quota {
	return &Quota{registry: r, what: "rooms", reached: room.ErrProjectRooms, limitOf: func(s Settings) int { return s.MaxRooms }, count: count, needsProject: true}
}

// PeerQuota takes a room.PeerKey.
func (r *Registry) PeerQuota(count Count) *Quota {
	return &Quota{registry: r, what: "peers", reached: room.ErrProjectPeers, limitOf: func(s Settings) int { return s.MaxPeers }, count: count}
}

// Request names the one that Serve handles.
func (q *Quota) Request() string { return "project_" + q.what }

// occupancy is one node's part of a project's rooms or peers.
type occupancy struct {
	Count int  `json:"count"`
	Has   bool `json:"has,omitzero"` // the key is among them, as for a peer that resumes or moves
}

// Serve tells another node the occupancy for a key.
func (q *Quota) Serve(_ context.Context, args []byte) ([]byte, error) {
	var key string
	if err := json.Unmarshal(args, &key); err != nil {
		return nil, err
	}

	q.mu.Lock()
	defer q.mu.Unlock()
	return json.Marshal(q.occupancy(key))
}

// occupancy is called with q.mu held.
func (q *Quota) occupancy(key string) occupancy {
	p := project.Of(key)
	reserved := slices.Collect(maps.Keys(q.reserved.Of(p)))
	count := q.count(p, reserved...)
	return occupancy{Count: count, Has: slices.Contains(reserved, key) || q.count(p, key) == q.count(p)}
}

// Reserve is a room.Reserve.
func (q *Quota) Reserve(ctx context.Context, key string) (release func(), _ error) {
	id := project.Of(key)
	p, found := q.registry.Get(id)
	if !found && q.needsProject {
		p, found, _ = q.registry.projects.Find(ctx, string(id))
	}

	limit := q.limitOf(p.Settings)
	switch {
	case q.registry.Deleted(id):
		return nil, fmt.Errorf("%w: %s is deleted", room.ErrNoProject, id)
	case !found && id != "" && q.needsProject:
		return nil, fmt.Errorf("%w: %s", room.ErrNoProject, id)
	case limit == 0:
		return func() {}, nil
	}

	ctx, cancel := context.WithTimeout(ctx, askLimit)
	defer cancel()
	args, _ := json.Marshal(key) // a string
	others, _ := nodes.Gather[occupancy](ctx, q.registry.nodes, q.Request(), args, "")

	if !q.take(key, others, limit) {
		return nil, fmt.Errorf("%w: it may have %d %s at once", q.reached, limit, q.what)
	}
	return func() { q.giveBack(key) }, nil
}

func (q *Quota) take(key string, others []occupancy, limit int) bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	all := q.occupancy(key)
	for _, o := range others {
		all.Count, all.Has = all.Count+o.Count, all.Has || o.Has
	}
	if all.Count >= limit && !all.Has {
		return false
	}

	q.reserved.Put(key, q.reserved.Of(project.Of(key))[key]+1)
	return true
}

func (q *Quota) giveBack(key string) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if n := q.reserved.Of(project.Of(key))[key]; n > 1 {
		q.reserved.Put(key, n-1)
	} else {
		q.reserved.Delete(key)
	}
}

// CountRooms is the Count of the rooms that a node owns.
func CountRooms(hosted func() room.Operations) Count {
	return func(p project.ID, further ...string) int {
		listed, _ := hosted().List(project.Only(context.Background(), p)) // it reads memory
		further = slices.DeleteFunc(slices.Clone(further), func(id string) bool {
			return slices.ContainsFunc(listed, func(r room.Room) bool { return string(r.ID) == id })
		})
		return len(listed) + len(further)
	}
}
