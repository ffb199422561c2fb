// Command ergo is an Ergo actor, which Elixir calls as a GenServer.
package main

import (
	"context"
	"errors"
	"log"

	"ergo.services/ergo/act"
	"ergo.services/ergo/gen"
	ergo "ergo.services/ergo/node"

	"github.com/fjord-media/fjord/beam"
)

const name = gen.Atom("counter")

// Add is the cast {:add, n}.
type Add struct {
	_ struct{} `etf:"{add}"`
	N int
}

// counter is an ordinary actor, which knows nothing of Erlang.
type counter struct {
	act.Actor
	total int
}

func (c *counter) HandleMessage(_ gen.PID, message any) error {
	add, _ := message.(Add)
	if add.N < 0 {
		return errors.New("negative number") // a crash
	}
	c.total += add.N
	return nil
}

//nolint:unparam // Ergo's interface has this signature
func (c *counter) HandleCall(gen.PID, gen.Ref, any) (any, error) { return c.total, nil }

// supervisor restarts the counter. It ends if it gives up, and with Ergo, which stops on Ctrl-C.
type supervisor struct {
	act.Supervisor
	ended func(reason error)
}

//nolint:unparam // likewise
func (*supervisor) Init(...any) (act.SupervisorSpec, error) {
	child := act.SupervisorChildSpec{Name: name, Factory: func() gen.ProcessBehavior { return &counter{} }}
	return act.SupervisorSpec{Children: []act.SupervisorChildSpec{child}}, nil
}

func (s *supervisor) Terminate(reason error) { s.ended(reason) }

// handlers pass requests to the actor.
func handlers(actors gen.Node) []beam.Handler {
	add := func(_ context.Context, add Add) error {
		if err := actors.Send(name, add); err != nil {
			log.Print("lost a cast: ", err) // while the actor restarts; an error would crash the service too
		}
		return nil
	}
	total := func(context.Context) (any, error) { return actors.Call(name, "total") }

	log.Print("Shop.Counter is up")
	return []beam.Handler{beam.OnCast(add), beam.OnCallAtom("total", total)}
}

func main() {
	// Package beam does the networking. Unlike ergo.StartNode, this Start sends no telemetry.
	actors, err := ergo.Start("actors@localhost", gen.NodeOptions{Network: gen.NetworkOptions{Mode: gen.NetworkModeDisabled}}, gen.Version{})
	if err != nil {
		log.Fatal(err)
	}
	ctx, cancel := context.WithCancelCause(context.Background())
	if _, err := actors.Spawn(func() gen.ProcessBehavior { return &supervisor{ended: cancel} }, gen.ProcessOptions{}); err != nil {
		log.Fatal(err)
	}

	n, err := beam.Start(ctx, beam.Options{Name: "go@localhost", Cookie: "secret"})
	if err != nil {
		log.Fatal(err)
	}

	err = n.Supervise(ctx, "Shop.Counter", func(*beam.Service) []beam.Handler { return handlers(actors) })
	if reason := context.Cause(ctx); !errors.Is(reason, gen.TerminateReasonShutdown) {
		err = errors.Join(err, reason)
	}
	if err := errors.Join(err, n.Stop(context.Background())); err != nil {
		log.Fatal(err)
	}
}
