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

// peerName is the view of WithPeerNamed.
type peerName string

// WithPeerNamed allows a Service.Get to leave out all peers but the connected ones with an id or identity.
// As for WithAttendingPeers, it may still return all.
func WithPeerNamed(ctx context.Context, name string) context.Context {
	return context.WithValue(ctx, peerViewKey{}, peerName(name))
}

// PeerNamed returns the argument of WithPeerNamed, and whether ctx comes from it.
func PeerNamed(ctx context.Context) (name string, only bool) {
	view, only := ctx.Value(peerViewKey{}).(peerName)
	return string(view), only
}

type awayKey struct{}

// WithAway has a Service.Get fill Room.Away with all who may return, or only with the one that has a name as its id
// or identity. Such a Get waits for the room.
func WithAway(ctx context.Context, name string) context.Context {
	return context.WithValue(ctx, awayKey{}, name)
}

// AwayNamed returns the argument of WithAway, and whether ctx comes from it.
func AwayNamed(ctx context.Context) (name string, wanted bool) {
	name, wanted = ctx.Value(awayKey{}).(string)
	return name, wanted
}
