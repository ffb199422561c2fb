//go:build interop

package beam

import (
	"context"
	"fmt"
	"math/rand/v2"
	"path/filepath"
	"reflect"
	"sync/atomic"
	"testing"

	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/wait"
	"github.com/fjord-media/fjord/node"
	"github.com/fjord-media/fjord/node/etf"
	"github.com/fjord-media/fjord/node/pubsub"
)

// courier takes values to the module Values of testdata/values.exs and back.
type courier struct {
	*shop
	pubsub *pubsub.PubSub
	heard  chan etf.Term
}

// randomValues go through each way out of Go and back in. Elixir compares what arrives with the term
// of etf.FromGo, and the test compares what returns with the value.
func (s *shop) randomValues(t *testing.T) {
	c := s.newCourier(t)

	for seed := range uint64(120) {
		g := generator{rand.New(rand.NewPCG(seed, 0))}
		ok := t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			switch seed % 12 {
			case 0:
				carry(t, c, g.catalog())
			case 1:
				carry(t, c, g.category(3))
			case 2, 3, 4:
				carry[etf.Term](t, c, g.kind(3).value().Interface())
			default:
				carry[etf.Term](t, c, g.structKind(3).value().Interface())
			}
		})
		if !ok {
			return // Values may have crashed
		}
	}
}

func (s *shop) newCourier(t *testing.T) *courier {
	must(t, s.Apply(bounded(t), shopNode, "Code", "require_file", nil, filepath.Join(testkit.Root(t), "beam/testdata/values.exs")))
	must(t, s.CallFunction(bounded(t), shopNode, "Values", "start", nil))

	ps, err := s.PubSub("Values.PubSub")
	must(t, err)
	c := &courier{shop: s, pubsub: ps, heard: make(chan etf.Term, 1)}

	var greeted atomic.Bool
	for topic, receive := range map[string]func(pubsub.Message){
		"hello/back": func(pubsub.Message) { greeted.Store(true) },
		"value/back": func(m pubsub.Message) { c.heard <- m.Term },
	} {
		sub, err := ps.Subscribe(topic, receive)
		must(t, err)
		t.Cleanup(sub.Cancel)
	}

	wait.For(t, "both nodes know each other's PubSub", func() bool {
		must(t, ps.Broadcast("hello", etf.OK))
		return greeted.Load()
	})
	return c
}

// carry sends one value each way. T is the type of the services' requests and results: that of the
// value, or etf.Term for a type that is made at run time.
func carry[T any](t *testing.T, c *courier, value T) {
	term, err := etf.FromGo(value)
	must(t, err)
	encoded, err := etf.Encode(term)
	must(t, err)
	ctx := bounded(t)
	must(t, c.Apply(ctx, shopNode, "Values", "expect", nil, encoded))

	for _, way := range []struct {
		name string
		send func(back any) error
	}{
		{"Server.Call", func(back any) error { return c.Server(shopNode, "Values").Call(ctx, value, back) }},
		{"Apply", func(back any) error { return c.Apply(ctx, shopNode, "Values", "check", back, value) }},
		{"CallFunction", func(back any) error { return c.CallFunction(ctx, shopNode, "Values", "check_ok", back, value) }},
		{"an immediate reply", func(back any) error {
			return throughService(t, c, back, func(context.Context) (T, error) { return value, nil })
		}},
		{"a later reply", func(back any) error {
			return throughService(t, c, back, func(ctx context.Context) (T, error) { return replyLater[T](ctx, t, value) })
		}},
		{"Handle", func(back any) error { return c.throughFunction(t, value, back) }},
		{"PubSub", func(back any) error {
			must(t, c.pubsub.Broadcast("value", value))
			return etf.ToGo(wait.Receive(t, "the broadcast returns", c.heard), back)
		}},
	} {
		back := reflect.New(reflect.TypeOf(value))
		if err := way.send(back.Interface()); err != nil {
			t.Fatalf("%s of %T: %.2000v", way.name, value, err)
		}
		if !sameValue(reflect.ValueOf(value), back.Elem()) {
			t.Fatalf("%s of %T:\nsent %.2000s\ngot  %.2000s", way.name, value, fmt.Sprint(value), fmt.Sprint(back.Elem()))
		}
	}
}

// throughService lets Elixir call a service with the expected term, and stores that request in back.
func throughService[T any](t *testing.T, c *courier, back any, reply func(context.Context) (T, error)) error {
	requests := make(chan T, 1)
	service, err := c.Serve("", OnCall(func(ctx context.Context, q T) (T, error) {
		requests <- q
		return reply(ctx)
	}))
	must(t, err)
	defer service.Stop(etf.Atom("normal"))

	typed, isTyped := back.(*T)
	function := "call_whole"
	if isTyped {
		function = "call_ok"
	}
	if err := c.Apply(bounded(t), shopNode, "Values", function, new(etf.Term), service.Pid()); err != nil {
		return err
	}

	if isTyped {
		*typed = <-requests
		return nil
	}
	return etf.ToGo(<-requests, back)
}

// throughFunction lets Elixir call a function with the expected term, and stores that argument in back.
func (c *courier) throughFunction(t *testing.T, result, back any) error {
	arguments := make(chan etf.Term, 1)
	c.Handle("Values", "swap", 1, func(_ context.Context, _ node.Caller, args []etf.Term) (etf.Term, error) {
		arguments <- args[0]
		return result, nil
	})

	if err := c.Apply(bounded(t), shopNode, "Values", "call_function", new(etf.Term), etf.Atom(c.Name())); err != nil {
		return err
	}
	return etf.ToGo(<-arguments, back)
}
