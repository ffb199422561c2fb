package projects

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"golang.org/x/time/rate"

	"github.com/fjord-media/fjord/internal/base/reason"
	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/rules/project"
	"github.com/fjord-media/fjord/internal/state/sharedrecord"
)

// Any client can name keys, so this node asks the others only searchRate times a second, for all that wait.
const (
	searchRate  = 5
	searchSize  = 2000 // ids
	searchLimit = 3 * time.Second
)

// ErrUnverified is the room.ErrUnreachable for a key that this node lacks, and that another may have.
var ErrUnverified = reason.Errorf(room.ErrUnreachable, "this node cannot verify the key yet; retry the request")

type searcher struct {
	limit *rate.Limiter

	mu   sync.Mutex
	next *batch // that has not been sent
}

// batch is one request to the other nodes.
type batch struct {
	ids  map[string]bool
	done chan struct{}
	err  error // valid after done
}

// search fetches a key with its project, or a project. ErrUnverified says that a node which may run has not responded.
func (r *Registry) search(ctx context.Context, id string) error {
	if r.nodes.Self().Node == "" {
		return nil
	}

	b, isFirst := r.searcher.join(id)
	if b == nil {
		return ErrUnverified
	}
	if isFirst {
		r.send(ctx, b)
	}

	select {
	case <-b.done:
		return b.err
	case <-ctx.Done():
		return ErrUnverified
	}
}

// join returns nil if the next batch is full.
func (s *searcher) join(id string) (_ *batch, isFirst bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.next == nil {
		s.next, isFirst = &batch{ids: map[string]bool{}, done: make(chan struct{}), err: ErrUnverified}, true
	}
	if len(s.next.ids) >= searchSize && !s.next.ids[id] {
		return nil, false
	}

	s.next.ids[id] = true
	return s.next, isFirst
}

// take ends the joining of the next batch, and returns its ids.
func (s *searcher) take() []string {
	s.mu.Lock()
	defer s.mu.Unlock()
	ids := slices.Collect(maps.Keys(s.next.ids))
	s.next = nil
	return ids
}

// send outlasts the request that has begun the batch, because others wait for it.
func (r *Registry) send(ctx context.Context, b *batch) {
	defer close(b.done)
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), searchLimit)
	defer cancel()
	_ = r.searcher.limit.Wait(ctx) // only one batch waits at a time, for far less than the limit

	var keys, projects, silent []string
	for _, id := range r.searcher.take() {
		if project.IsKeyID(id) {
			keys = append(keys, id)
		} else {
			projects = append(projects, id)
		}
	}

	if len(keys) > 0 {
		silent = r.keys.Refresh(ctx, sharedrecord.WithKeys(keys...))
	}
	for _, id := range keys {
		if key, found := r.keys.Get(id); found && key.Project != "" {
			projects = append(projects, string(key.Project))
		}
	}
	if len(projects) > 0 {
		silent = append(silent, r.projects.Refresh(ctx, sharedrecord.WithKeys(projects...))...)
	}

	if len(silent) == 0 && r.start.explored() { // a node that has just connected was not asked
		b.err = nil
	}
}
