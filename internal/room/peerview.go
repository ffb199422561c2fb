package room

import "context"

// The context carries the view, because Service.Get passes through several layers.
type peerViewKey struct{}

// WithAttendingPeers allows a Service.Get to leave out the peers that are neither connected, nor in the
// waiting room, nor named here by id or identity. A persistent room may have very many of those. A room of another node,
// and any other Service, may still return all.
func WithAttendingPeers(ctx context.Context, also ...string) context.Context {
	return context.WithValue(ctx, peerViewKey{}, also)
}

// AttendingPeers returns the arguments of WithAttendingPeers, and whether ctx comes from it.
func AttendingPeers(ctx context.Context) (also []string, only bool) {
	also, only = ctx.Value(peerViewKey{}).([]string)
	return also, only
}
