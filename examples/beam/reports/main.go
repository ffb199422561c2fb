// Command reports is a GenServer in Go that a new version replaces without a failed call.
package main

import (
	"context"
	"errors"
	"fmt"
	"log"
	"os"
	"os/signal"
	"syscall"
	"time"

	"github.com/fjord-media/fjord/beam"
	"github.com/fjord-media/fjord/node/etf"
	"github.com/fjord-media/fjord/node/global"
)

// Render is the request {:render, id}.
type Render struct {
	_  struct{} `etf:"{render}"`
	ID int
}

// render replies later, so that the service takes other calls meanwhile.
func render(ctx context.Context, q Render) (string, error) {
	request := beam.FromContext(ctx)
	go func() {
		time.Sleep(100 * time.Millisecond) // the work
		if err := request.Reply(fmt.Sprint("report ", q.ID)); err != nil {
			log.Print(err)
		}
	}()
	return "", beam.ErrLater
}

// serve takes over the name Shop.Reports, and returns at a signal or when the service ends.
func serve(ctx context.Context, n *beam.Node) error {
	where := func(context.Context) (string, error) { return n.Name(), nil }
	service, err := n.Serve("", beam.OnCall(render), beam.OnCallAtom("where", where))
	if err != nil {
		return err
	}

	// Without this, the name would conflict with the old node's, and one of the services would be killed.
	if err := errors.Join(n.WaitFor(ctx, "shop@localhost"), n.Global().Sync(ctx)); err != nil {
		return err
	}
	if err := n.Global().ReRegister(ctx, etf.Module("Shop.Reports"), service.Pid(), global.RandomExit); err != nil {
		return err
	}
	log.Print("ready") // all nodes now call this one

	if reason, err := service.Wait(ctx); err == nil {
		return fmt.Errorf("the service has ended: %s", etf.String(reason))
	}
	return nil
}

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()

	name := fmt.Sprintf("reports%d@localhost", os.Getpid()) // two versions run at the same time
	n, err := beam.Start(ctx, beam.Options{Name: name, Cookie: "secret", KeepConnected: []string{"shop@localhost"}})
	if err != nil {
		log.Fatal(err)
	}

	err = serve(ctx, n)

	grace, cancel := context.WithTimeout(context.Background(), 20*time.Second)
	defer cancel()
	if err := errors.Join(err, n.Shutdown(grace)); err != nil {
		log.Fatal(err)
	}
}
