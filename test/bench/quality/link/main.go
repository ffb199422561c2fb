//go:build linux

// Command link emulates a network link between two TUN devices.
//
//	link SERVER-DEVICE CLIENT-DEVICE
//
// It reads one JSON command a line, and ends when its input does. Shape is that of package netem.
//
//	{"seed": 1, "down": Shape, "up": Shape}   changes the directions that are named
//	{"report": true}                          prints and clears the counters
package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"time"

	"github.com/fjord-media/fjord/internal/base/run"
	"github.com/fjord-media/fjord/internal/testkit/netem"
)

func main() { exitOn(emulate(os.Args[1:])) }

func exitOn(err error) {
	if err != nil {
		fmt.Fprintln(os.Stderr, "link:", err)
		os.Exit(1)
	}
}

func emulate(devices []string) error {
	if len(devices) != 2 {
		return errors.New("usage: link SERVER-DEVICE CLIENT-DEVICE")
	}
	server, serverErr := netem.OpenTUN(devices[0])
	client, clientErr := netem.OpenTUN(devices[1])
	if err := errors.Join(serverErr, clientErr); err != nil {
		return err
	}
	tasks := run.NewGroup(context.Background(), "link", nil)
	down, up := netem.Connect(tasks, server, client, exitOn), netem.Connect(tasks, client, server, exitOn)
	in, out := json.NewDecoder(os.Stdin), json.NewEncoder(os.Stdout)
	in.DisallowUnknownFields()
	err := out.Encode(struct{}{}) // ready
	for err == nil && in.More() {
		var command struct {
			Seed     uint64
			Down, Up *netem.Shape
			Report   bool
		}
		err = in.Decode(&command)
		if command.Down != nil {
			down.Set(*command.Down, command.Seed, 1, time.Now())
		}
		if command.Up != nil {
			up.Set(*command.Up, command.Seed, 2, time.Now())
		}
		if command.Report {
			err = out.Encode(map[string][]netem.Bin{"down": down.Report(), "up": up.Report()})
		}
	}
	return err
}
