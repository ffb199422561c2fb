package projects

import "context"

// Used reports whether this node has ever had a project or a key.
func (r *Registry) Used() bool { return r != nil && r.used.Load() }

// AwaitUse waits for Used, and reports false if ctx is done first.
func (r *Registry) AwaitUse(ctx context.Context) bool {
	for changes := r.Changes(); !r.Used(); {
		select {
		case <-ctx.Done():
			return false
		case <-changes:
		}
	}
	return true
}
