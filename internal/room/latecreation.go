package room

import "context"

type lateCreationKey struct{}

// WithLateCreation is for the creation of a room with a chosen id. If that fails with a timeout, but its node
// later reports the room, complete is called once, in the background.
func WithLateCreation(ctx context.Context, complete func(context.Context)) context.Context {
	return context.WithValue(ctx, lateCreationKey{}, complete)
}

// LateCreation returns the argument of WithLateCreation, or nil.
func LateCreation(ctx context.Context) func(context.Context) {
	complete, _ := ctx.Value(lateCreationKey{}).(func(context.Context))
	return complete
}
