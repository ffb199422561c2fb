package loadtest

import (
	"context"
	"time"

	"github.com/fjord-media/fjord/internal/cli/mediaclient"
)

// Server is a media server that can be tested.
type Server interface {
	// Join has somebody join a room, which it makes first if need be. It returns when
	// the person is in; media may come later. leave is called once.
	Join(ctx context.Context, p Person) (leave func(), err error)
	// Usage is what the server's process has used. Not every server tells.
	Usage(ctx context.Context) (Usage, error)
}

// Person is somebody who joins.
type Person struct {
	Room, Name string
	Sources    []*mediaclient.Source // to publish
	Watches    bool
	Client     mediaclient.Options // how the client connects, and what it does with what it receives
	// Entered, if set, gets the client before Join returns. Only Fjord calls it.
	Entered func(*mediaclient.Session)
	// Quiet is that of mediaclient.SessionOptions.
	Quiet func() bool
}

// Usage is what a process has used of its machine.
type Usage struct {
	CPU    time.Duration // processor time since it began
	Memory int64         // bytes at present
}
