// Command server is a GenServer in Go, which Elixir calls like any other.
package main

import (
	"context"
	"log"
	"os"
	"os/signal"

	"github.com/fjord-media/fjord/beam"
)

// Price is the request {:price, sku}.
type Price struct {
	_   struct{} `etf:"{price}"`
	SKU string
}

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt)
	defer stop()
	n, err := beam.Start(ctx, beam.Options{Name: "go@localhost", Cookie: "secret", KeepConnected: []string{"shop@localhost"}})
	if err != nil {
		log.Fatal(err)
	}
	defer n.Stop(context.Background())
	prices := map[string]int{"apple": 3, "pear": 4}
	_, err = n.Serve("Shop.Prices", beam.OnCall(func(_ context.Context, q Price) (int, error) {
		if price, ok := prices[q.SKU]; ok {
			return price, nil // {:ok, price}
		}
		return 0, beam.Reason("unknown") // {:error, :unknown}
	}), beam.State(func() any { return prices }))
	if err != nil {
		log.Fatal(err)
	}
	log.Print("Shop.Prices is up")
	<-ctx.Done()
}
