// Command server is a GenServer in Go, which Elixir calls like any other.
package main

import (
	"context"
	"errors"
	"log"
	"os"
	"os/signal"
	"syscall"
	"time"

	"github.com/fjord-media/fjord/beam"
)

// Price is the request {:price, sku}.
type Price struct {
	_   struct{} `etf:"{price}"`
	SKU string
}

// initPrices runs at the start, and again after each crash.
func initPrices(*beam.Service) []beam.Handler {
	prices := map[string]int{"apple": 3, "pear": 4}
	lookUp := func(_ context.Context, q Price) (int, error) {
		if price, ok := prices[q.SKU]; ok {
			return price, nil // {:ok, price}
		}
		return 0, beam.Reason("unknown") // {:error, :unknown}
	}

	log.Print("Shop.Prices is up")
	return []beam.Handler{beam.OnCall(lookUp), beam.State(func() any { return prices })}
}

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	n, err := beam.Start(ctx, beam.Options{Name: "go@localhost", Cookie: "secret", KeepConnected: []string{"shop@localhost"}})
	if err != nil {
		log.Fatal(err)
	}

	err = n.Supervise(ctx, "Shop.Prices", initPrices) // until a signal, or too many crashes

	grace, cancel := context.WithTimeout(context.Background(), 20*time.Second)
	defer cancel()
	if err := errors.Join(err, n.Shutdown(grace)); err != nil {
		log.Fatal(err)
	}
}
