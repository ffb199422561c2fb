package beam_test

import (
	"context"
	"fmt"
	"log"
	"log/slog"

	"github.com/fjord-media/fjord/beam"
	"github.com/fjord-media/fjord/node"
	"github.com/fjord-media/fjord/node/etf"
)

// startNode starts a node that calls only itself, so it needs no EPMD. A real node has only a Name and a Cookie.
func startNode() *beam.Node {
	n, err := beam.Start(context.Background(), beam.Options{
		Name: "go@localhost", Cookie: "secret", Hidden: true, EPMD: node.EPMDOff, PeerPort: 9000, Logger: slog.New(slog.DiscardHandler),
	})
	if err != nil {
		log.Fatal(err)
	}
	return n
}

func Example() {
	ctx := context.Background()
	n := startNode()
	defer func() { _ = n.Stop(ctx) }()

	// In Elixir: GenServer.call({Shop.Prices, :go@localhost}, {:price, "apple"})
	type Price struct {
		_   struct{} `etf:"{price}"`
		SKU string
	}
	prices := map[string]int{"apple": 3}
	_, err := n.Serve("Shop.Prices", beam.OnCall(func(_ context.Context, q Price) (int, error) { return prices[q.SKU], nil }))
	if err != nil {
		log.Fatal(err)
	}

	var price int
	err = n.Server("go@localhost", "Shop.Prices").Call(ctx, Price{SKU: "apple"}, &price)
	fmt.Println(price, err)
	// Output: 3 <nil>
}

func ExampleNode_Supervise() {
	ctx := context.Background()
	n := startNode()
	defer func() { _ = n.Stop(ctx) }()

	started := make(chan struct{})
	initCounter := func(*beam.Service) []beam.Handler {
		count := 0
		started <- struct{}{}
		return []beam.Handler{
			beam.OnCallAtom("next", func(context.Context) (int, error) { count++; return count, nil }),
			beam.OnCastAtom("crash", func(context.Context) error { panic("a bug") }),
		}
	}
	go func() {
		if err := n.Supervise(ctx, "Shop.Counter", initCounter); err != nil {
			log.Fatal(err)
		}
	}()

	counter := n.Server("go@localhost", "Shop.Counter")
	next := func() {
		var count int
		err := counter.Call(ctx, etf.Atom("next"), &count)
		fmt.Println(count, err)
	}

	<-started
	next()
	next()
	if err := counter.Cast(ctx, etf.Atom("crash")); err != nil {
		log.Fatal(err)
	}
	<-started
	next()
	// Output:
	// 1 <nil>
	// 2 <nil>
	// 1 <nil>
}

func ExampleNode_Shutdown() {
	ctx := context.Background()
	n := startNode()

	stored := 0
	_, err := n.Serve("Shop.Orders", beam.OnCast(func(ctx context.Context, _ int) error {
		stored++
		return ctx.Err()
	}))
	if err != nil {
		log.Fatal(err)
	}
	for order := range 200 {
		if err := n.Server("go@localhost", "Shop.Orders").Cast(ctx, order); err != nil {
			log.Fatal(err)
		}
	}

	err = n.Shutdown(ctx)
	fmt.Println(stored, err)
	// Output: 200 <nil>
}

func ExampleNode_Handle() {
	ctx := context.Background()
	n := startNode()
	defer func() { _ = n.Stop(ctx) }()

	// In Elixir: :erpc.call(:go@localhost, Shop.Calc, :totals, [])
	n.Handle("Shop.Calc", "totals", 0, func(context.Context, node.Caller, []etf.Term) (etf.Term, error) {
		return map[string]int{"apple": 3}, nil
	})

	var totals map[string]int
	err := n.Apply(ctx, "go@localhost", "Shop.Calc", "totals", &totals)
	fmt.Println(totals, err)
	// Output: map[apple:3] <nil>
}
