package sharedrecord

import (
	"context"
	"maps"
	"slices"
)

// Registry has the sets of a node. They are all opened before it is used.
type Registry struct {
	sendAll map[string]func(ctx context.Context, keepers []string) bool // by kind
}

func (r *Registry) add(kind string, sendAll func(context.Context, []string) bool) {
	if r == nil {
		return
	}
	if r.sendAll == nil {
		r.sendAll = map[string]func(context.Context, []string) bool{}
	}
	r.sendAll[kind] = sendAll
}

// SendAll is Set.SendAll for every set. It returns the kinds with records that no keeper has taken.
func (r *Registry) SendAll(ctx context.Context, keepers []string) (unshared []string) {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(r.sendAll)), func(kind string) bool { return r.sendAll[kind](ctx, keepers) })
}
