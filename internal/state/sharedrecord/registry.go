package sharedrecord

import (
	"context"
	"maps"
	"slices"
)

// Registry has the sets of a node. They are all opened before it is used.
type Registry struct {
	sets map[string]anySet // by kind
}

// anySet is a Set of any records.
type anySet interface {
	Request() string
	Serve(ctx context.Context, args []byte) ([]byte, error)
	SendAll(ctx context.Context, keepers []string) bool
}

func (r *Registry) add(kind string, s anySet) {
	if r == nil {
		return
	}
	if r.sets == nil {
		r.sets = map[string]anySet{}
	}
	r.sets[kind] = s
}

// Handlers serve the requests of other nodes for all sets.
func (r *Registry) Handlers() map[string]func(context.Context, []byte) ([]byte, error) {
	handlers := map[string]func(context.Context, []byte) ([]byte, error){}
	for _, s := range r.sets {
		handlers[s.Request()] = s.Serve
	}
	return handlers
}

// SendAll is Set.SendAll for every set. It returns the kinds with records that no keeper has taken.
func (r *Registry) SendAll(ctx context.Context, keepers []string) (unshared []string) {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(r.sets)), func(kind string) bool { return r.sets[kind].SendAll(ctx, keepers) })
}
