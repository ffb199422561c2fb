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

	"golang.org/x/sys/unix"

	"github.com/fjord-media/fjord/internal/run"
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
	server, serverErr := openTUN(devices[0])
	client, clientErr := openTUN(devices[1])
	if err := errors.Join(serverErr, clientErr); err != nil {
		return err
	}
	tasks := run.NewGroup(context.Background(), "link", nil)
	down, up := connect(tasks, server, client), connect(tasks, client, server)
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

func connect(tasks *run.Group, from, to *os.File) *netem.Link {
	link, wake := &netem.Link{}, make(chan struct{}, 1)
	link.Set(netem.Shape{}, 0, 0, time.Now())
	tasks.Go("receive", func(context.Context) error {
		buffer := make([]byte, 1<<16)
		for {
			n, err := from.Read(buffer)
			exitOn(err)
			if n >= 20 && buffer[0]>>4 == 4 && link.Admit(append([]byte(nil), buffer[:n]...), time.Now()) {
				select {
				case wake <- struct{}{}:
				default:
				}
			}
		}
	})
	tasks.Go("deliver", func(context.Context) error {
		for {
			data, wait := link.Next(time.Now())
			if data != nil {
				_, _ = to.Write(data) // a device that is down loses it
				continue
			}
			select {
			case <-wake:
			case <-time.After(wait):
			}
		}
	})
	return link
}

func openTUN(name string) (*os.File, error) {
	fd, err := unix.Open("/dev/net/tun", unix.O_RDWR|unix.O_NONBLOCK|unix.O_CLOEXEC, 0)
	if err != nil {
		return nil, fmt.Errorf("/dev/net/tun: %w", err)
	}
	request, err := unix.NewIfreq(name)
	if err == nil {
		request.SetUint16(unix.IFF_TUN | unix.IFF_NO_PI)
		err = unix.IoctlIfreq(fd, unix.TUNSETIFF, request)
	}
	if err != nil {
		return nil, fmt.Errorf("device %s: %w", name, err)
	}
	return os.NewFile(uintptr(fd), name), nil
}
