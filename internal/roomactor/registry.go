package roomactor

import (
	"context"
	"hash/maphash"
	"maps"
	"slices"
	"sync"

	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/rules/project"
)

// registry finds rooms by id. It is split into shards so that creations on
// several cores rarely wait for each other.
type registry struct {
	seed   maphash.Seed
	shards [64]shard

	// One index for all shards, so that a project's list is one lookup. Its lock is taken after a shard's.
	projectsMu sync.RWMutex
	byProject  project.Index[room.ID, *entry]
}

type shard struct {
	mu   sync.RWMutex
	byID map[room.ID]*entry
}

func newRegistry() *registry {
	r := &registry{seed: maphash.MakeSeed()}
	for i := range r.shards {
		r.shards[i].byID = map[room.ID]*entry{}
	}
	return r
}

func (r *registry) shard(id room.ID) *shard {
	return &r.shards[maphash.String(r.seed, string(id))%uint64(len(r.shards))]
}

// add reports false when the id is taken.
func (r *registry) add(e *entry) bool {
	s := r.shard(e.id)
	s.mu.Lock()
	defer s.mu.Unlock()
	if _, taken := s.byID[e.id]; taken {
		return false
	}
	s.byID[e.id] = e

	r.projectsMu.Lock()
	defer r.projectsMu.Unlock()
	r.byProject.Put(e.id, e)
	return true
}

// remove takes e out, and no other entry that got its id later.
func (r *registry) remove(e *entry) {
	s := r.shard(e.id)
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.byID[e.id] != e {
		return
	}
	delete(s.byID, e.id)

	r.projectsMu.Lock()
	defer r.projectsMu.Unlock()
	r.byProject.Delete(e.id)
}

func (r *registry) get(id room.ID) (*entry, bool) {
	s := r.shard(id)
	s.mu.RLock()
	defer s.mu.RUnlock()
	e, ok := s.byID[id]
	return e, ok
}

// all appends every entry to list, in no order.
func (r *registry) all(list []*entry) []*entry {
	for i := range r.shards {
		s := &r.shards[i]
		s.mu.RLock()
		for _, e := range s.byID {
			list = append(list, e)
		}
		s.mu.RUnlock()
	}
	return list
}

// listed are the entries that a list with a context has, see project.Only.
func (r *registry) listed(ctx context.Context, count int64) (list []*entry) {
	p, only := project.OnlyIn(ctx)
	if p == "" {
		list = r.all(make([]*entry, 0, count))
		return slices.DeleteFunc(list, func(e *entry) bool { return only && project.Of(e.id) != "" })
	}

	r.projectsMu.RLock()
	defer r.projectsMu.RUnlock()
	return slices.Collect(maps.Values(r.byProject.Of(p)))
}
