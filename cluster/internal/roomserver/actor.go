package roomserver

import (
	"context"
	"log/slog"

	"github.com/fjord-media/fjord/cluster/internal/fishjam"
	"github.com/fjord-media/fjord/cluster/internal/gateway"
	"github.com/fjord-media/fjord/internal/base/actor"
)

// Actor is the actor behind a registered name that takes
// {create_room, Config}. It makes one room after the other: an order that was
// taken is answered even when the actor is killed meanwhile.
type Actor struct {
	Dialect fishjam.Dialect
	Server  *fishjam.Server
	Gateway *gateway.Gateway
	Log     *slog.Logger
}

// Init exposes the actor.
func (a *Actor) Init(self *actor.Self) error {
	a.Gateway.Expose(a.Dialect.Registered(), self.PID())
	return nil
}

// Handle answers calls and ignores other messages. An unknown call, at which
// the original's process crashes, is answered with an error: silence would
// hang the caller, and a crash would let one peer wear the supervisor out.
func (a *Actor) Handle(_ *actor.Self, msg any) error {
	e, ok := msg.(gateway.Envelope)
	if !ok || e.Gen == nil || e.Gen.Cast {
		return nil
	}
	ctx := context.Background() // Request has a deadline of its own
	answer, known := a.Server.Request(ctx, string(e.From.Node), e.Gen.Request, a.Dialect)
	if !known {
		a.Log.Warn("unknown call", "name", a.Dialect.Registered(), "from", string(e.From.Node))
	}
	if err := e.Reply(ctx, answer); err != nil {
		a.Log.Warn("answer to a call not sent", "name", a.Dialect.Registered(), "error", err)
	}
	return nil
}

// Terminate implements actor.Behaviour.
func (a *Actor) Terminate(*actor.Self, error) {}
