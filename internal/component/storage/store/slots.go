package store

import (
	"context"
	"sync"

	"github.com/fjord-media/fjord/internal/rules/project"
)

// The numbers of uploads that send data at the same time. An attempt that gets no response holds its slots
// for stallTimeout, so no bucket, project or store may have all of the next level.
const (
	slotsOfBucket  = 4
	slotsOfProject = 8
	slotsOfStore   = 16
	slotsOfNode    = 64
)

// slots are semaphores by name, which exist while they are used.
type slots struct {
	mu    sync.Mutex
	pools map[string]*pool
}

type pool struct {
	taken chan struct{}
	users int // that hold a slot, or wait for one
}

// run calls an attempt once it has its slots. An upload holds none during its backoff.
//
// A project's uploads queue among themselves first, so that they never wait ahead of others in large numbers.
func (s *slots) run(ctx context.Context, owner project.ID, t Target, attempt func(context.Context) error) error {
	if owner == "" {
		return s.runShared(ctx, t, attempt)
	}

	name := "\x00" + string(owner) // no store's id begins so
	return s.hold(ctx, name+t.bucketID(), slotsOfBucket, func() error {
		return s.hold(ctx, name, slotsOfProject, func() error { return s.runShared(ctx, t, attempt) })
	})
}

func (s *slots) runShared(ctx context.Context, t Target, attempt func(context.Context) error) error {
	return s.hold(ctx, t.bucketID(), slotsOfBucket, func() error {
		return s.hold(ctx, t.storeID(), slotsOfStore, func() error {
			return s.hold(ctx, "", slotsOfNode, func() error { return attempt(ctx) })
		})
	})
}

func (s *slots) hold(ctx context.Context, name string, size int, do func() error) error {
	p := s.join(name, size)
	defer s.leave(name, p)

	select {
	case p.taken <- struct{}{}:
		defer func() { <-p.taken }()
		return do()
	case <-ctx.Done():
		return ctx.Err()
	}
}

func (s *slots) join(name string, size int) *pool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.pools[name] == nil {
		s.pools[name] = &pool{taken: make(chan struct{}, size)}
	}
	s.pools[name].users++
	return s.pools[name]
}

func (s *slots) leave(name string, p *pool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if p.users--; p.users == 0 {
		delete(s.pools, name)
	}
}
