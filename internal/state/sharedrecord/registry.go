package sharedrecord

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/fjord-media/fjord/internal/base/run"
	"github.com/fjord-media/fjord/internal/state/nodes"
)

// exchangePeriod bounds how long a node lacks a change whose sender has not reported the loss, because
// it has died.
const exchangePeriod = time.Minute

// Registry has the sets of a node. They are all opened before it is used.
type Registry struct {
	CatchUp *nodes.CatchUp

	sets    map[string]anySet // by kind
	further map[string]func(context.Context, []byte) ([]byte, error)
}

// anySet is a Set of any records.
type anySet interface {
	Request() string
	Serve(ctx context.Context, args []byte) ([]byte, error)
	compareRequest() string
	serveCompare(ctx context.Context, args []byte) ([]byte, error)
	digestsRequest() string
	serveDigests(ctx context.Context, args []byte) ([]byte, error)
	SendAll(ctx context.Context, keepers []string) bool
	Expire(now time.Time)
	countUnreadable() int
	copyFrom(ctx context.Context, other nodes.Run) error
}

func (r *Registry) add(kind string, s anySet, isBulky bool) {
	if r == nil {
		return
	}
	if r.sets == nil {
		r.sets = map[string]anySet{}
	}
	r.sets[kind] = s
	r.CatchUp.Register(s.Request(), s.copyFrom)
	if isBulky {
		r.CatchUp.Defer(s.Request())
	}
}

// Handle adds a request that the owner of a set serves itself.
func (r *Registry) Handle(request string, serve func(context.Context, []byte) ([]byte, error)) {
	if r == nil {
		return
	}
	if r.further == nil {
		r.further = map[string]func(context.Context, []byte) ([]byte, error){}
	}
	r.further[request] = serve
}

// Run expires the records of all sets, and compares them with those of the other nodes, until ctx is done.
func (r *Registry) Run(ctx context.Context) error {
	for len(r.sets) > 0 {
		for _, s := range r.sets {
			s.Expire(time.Now())
			r.CatchUp.Repeat(s.Request())
		}
		select {
		case <-ctx.Done():
			return nil
		case <-time.After(run.Coarse(exchangePeriod)):
		}
	}
	return nil
}

// Unreadable counts, by kind, the stored records that no key opens and that no other node has replaced.
func (r *Registry) Unreadable() map[string]int {
	counts := map[string]int{}
	for kind, s := range r.sets {
		if n := s.countUnreadable(); n > 0 {
			counts[kind] = n
		}
	}
	return counts
}

// Handlers serve the requests of other nodes for all sets.
func (r *Registry) Handlers() map[string]func(context.Context, []byte) ([]byte, error) {
	handlers := map[string]func(context.Context, []byte) ([]byte, error){}
	maps.Copy(handlers, r.further)
	for _, s := range r.sets {
		handlers[s.Request()] = s.Serve
		handlers[s.compareRequest()] = s.serveCompare
		handlers[s.digestsRequest()] = s.serveDigests
	}
	return handlers
}

// SendAll is Set.SendAll for every set. It returns the kinds with records that no keeper has taken.
func (r *Registry) SendAll(ctx context.Context, keepers []string) (unshared []string) {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(r.sets)), func(kind string) bool { return r.sets[kind].SendAll(ctx, keepers) })
}
