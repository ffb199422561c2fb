package projects

import (
	"context"
	"maps"
	"slices"
	"sync"

	"github.com/fjord-media/fjord/internal/base/run"
	"github.com/fjord-media/fjord/internal/rules/project"
)

// watchers are notified of changes by Registry.Run, so that no table waits for them.
type watchers struct {
	changed chan struct{}

	mu        sync.Mutex
	revoked   map[*revocationWatch]bool
	listeners []chan struct{}
}

type revocationWatch struct {
	key string
	end func()
}

func newWatchers() watchers {
	return watchers{changed: make(chan struct{}, 1), revoked: map[*revocationWatch]bool{}}
}

func (w *watchers) signal() { signal(w.changed) }

func signal(c chan struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}

// AfterRevocation calls end once when a key is no longer valid, also if that is so already. end must not block.
// It does nothing for the name of a key that the configuration has.
func (r *Registry) AfterRevocation(key string, end func()) (stop func()) {
	if r == nil || !project.IsKeyID(key) {
		return func() {}
	}

	watch := &revocationWatch{key, end}
	r.watchers.mu.Lock()
	r.watchers.revoked[watch] = true
	r.watchers.mu.Unlock()

	if _, isValid := r.LocalKey(key); !isValid { // since the caller has checked it
		r.watchers.signal()
	}
	return func() { r.watchers.forget(watch) }
}

// forget reports whether the watch was still there.
func (w *watchers) forget(watch *revocationWatch) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	found := w.revoked[watch]
	delete(w.revoked, watch)
	return found
}

// Changes returns a channel that has a value at first, and after any project or key has changed. It lasts as
// long as the registry.
func (r *Registry) Changes() <-chan struct{} {
	c := make(chan struct{}, 1)
	signal(c)
	if r != nil {
		r.watchers.mu.Lock()
		defer r.watchers.mu.Unlock()
		r.watchers.listeners = append(r.watchers.listeners, c)
	}
	return c
}

// Run serves AfterRevocation and Changes, until ctx is done.
func (r *Registry) Run(ctx context.Context) error {
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-r.watchers.changed:
		}

		for _, watch := range r.watchers.notify() {
			if _, isValid := r.LocalKey(watch.key); !isValid && r.watchers.forget(watch) {
				_ = run.Item("revoked key", watch.key, watch.end)
			}
		}
	}
}

// notify signals the listeners, and returns the watches.
func (w *watchers) notify() []*revocationWatch {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, c := range w.listeners {
		signal(c)
	}
	return slices.Collect(maps.Keys(w.revoked))
}
