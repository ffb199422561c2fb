package projects

import (
	"context"
	"errors"
	"slices"
	"sync/atomic"
	"time"

	"github.com/fjord-media/fjord/internal/base/run"
	"github.com/fjord-media/fjord/internal/state/nodes"
	"github.com/fjord-media/fjord/internal/state/roster"
)

const (
	// startLimit is how long the first copy may keep the node from being ready.
	startLimit = 30 * time.Second
	// exploreLimit is how long a request waits for the first connections of a node, which may have missed a revocation.
	exploreLimit = 2 * time.Second
	startPoll    = 20 * time.Millisecond
)

// ErrCopying says that the node is not ready.
var ErrCopying = errors.New("the node is still copying the projects and keys of the cluster")

// start is the progress of the first copy.
type start struct {
	began           time.Time
	explored        func() bool
	copied, overdue atomic.Bool
}

// isBehind reports whether a node that responds may have changes which this one lacks.
func (r *Registry) isBehind() bool {
	others := r.nodes.Others()
	return r.keys.Behind(others) || r.projects.Behind(others)
}

// hasFirstCopy stays true. A node that has no other to copy from has it at once.
func (r *Registry) hasFirstCopy() bool {
	if r.start.copied.Load() {
		return true
	}
	if !r.start.explored() || r.isBehind() || r.lacksRoster() {
		return false
	}

	hasSource := r.keys.Copied() && r.projects.Copied()
	if !hasSource && len(r.nodes.Silent()) > 0 { // its only source has stalled
		return false
	}
	r.start.copied.Store(true)
	return true
}

// mayGetSource is for a node that has no copy, while the machines of most others are silent. They may be paused or cut
// off. That keeps no node from being ready, because its cluster may have no projects.
func (r *Registry) mayGetSource() bool {
	if r.keys.Copied() || time.Since(r.start.began) >= startLimit {
		return false
	}

	expected := r.nodes.Expected()
	members := len(expected) + 1
	silent := slices.DeleteFunc(expected, func(m nodes.Member) bool { return m.Ended })
	return 2*len(silent) > members
}

// lacksRoster reports whether this node may not know all nodes that a revocation must reach.
func (r *Registry) lacksRoster() bool {
	return r.catchUp != nil && r.catchUp.Behind(r.nodes.Others(), roster.Request)
}

// mayBeStale reports whether a valid key may have been revoked at a node that responds, or that is about to.
func (r *Registry) mayBeStale(ctx context.Context) bool {
	if r.start.copied.Load() {
		return r.isBehind()
	}

	ctx, cancel := context.WithTimeout(ctx, exploreLimit)
	defer cancel()
	for !r.start.explored() && len(r.nodes.Others()) == 0 {
		if !run.Sleep(ctx, startPoll) {
			break
		}
	}
	return r.isBehind()
}

// Ready is ErrCopying until this node has the keys, or has tried for startLimit.
func (r *Registry) Ready() error {
	if r.start.overdue.Load() || r.hasFirstCopy() {
		return nil
	}
	return ErrCopying
}

// AwaitFirstCopy notes the end of the first copy, which a later one must not be taken for.
func (r *Registry) AwaitFirstCopy(ctx context.Context) error {
	for began, poll := time.Now(), startPoll; !r.hasFirstCopy() && run.Sleep(ctx, poll); {
		if time.Since(began) >= startLimit {
			r.start.overdue.Store(true)
			poll = time.Second
		}
	}
	return nil
}
