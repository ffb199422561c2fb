package epmd

import (
	"context"
	"errors"
	"net"
	"sync/atomic"
	"time"

	"github.com/fjord-media/fjord/internal/base/run"
)

// Pauses after a failed accept: the first and, doubled each time, the longest.
const (
	minAcceptPause = 5 * time.Millisecond
	maxAcceptPause = 500 * time.Millisecond
)

// maxWaiting is the number of goroutines that wait for connections when none
// come.
const maxWaiting = 4

// acceptor serves what a listener accepts. The goroutine that accepted a
// connection serves it, too: most are over after one short answer, which costs
// less than a goroutine for each. Somebody else accepts meanwhile.
type acceptor struct {
	*Server
	group    *run.Group
	listener net.Listener
	waiting  atomic.Int32 // goroutines in Accept
}

// start adds a goroutine. It reports false when the server ends.
func (a *acceptor) start() bool {
	return a.group.GoCritical("accept", func(ctx context.Context) error {
		a.loop(ctx)
		return nil
	})
}

// loop serves connections until ctx is done or enough others wait for them. No
// error of Accept ends it: when the process runs out of file descriptors it
// waits and goes on.
func (a *acceptor) loop(ctx context.Context) {
	pause := minAcceptPause
	for ctx.Err() == nil {
		if !a.beginWaiting() {
			return
		}
		conn, err := a.listener.Accept()
		others := a.waiting.Add(-1)
		if err != nil {
			if ctx.Err() != nil || errors.Is(err, net.ErrClosed) {
				return // the server ends
			}
			a.count.acceptErrors.Add(1)
			a.log.Warn("cannot accept a connection", "error", err, "pause", pause)
			run.Sleep(ctx, pause)
			pause = min(2*pause, maxAcceptPause)
			continue
		}
		pause = minAcceptPause
		run.Sleep(ctx, a.opts.DelayAccept)
		if others == 0 && !a.start() {
			_ = conn.Close() // the server ends
			return
		}
		a.serve(ctx, conn)
	}
}

func (a *acceptor) serve(ctx context.Context, conn net.Conn) {
	defer a.group.Recover("connection")
	a.serveConn(ctx, conn)
}

// beginWaiting reports false if enough others wait. It never counts a goroutine that will not accept,
// because the last one in Accept would then start no successor, and the listener would go unserved.
func (a *acceptor) beginWaiting() bool {
	for {
		n := a.waiting.Load()
		if n >= maxWaiting {
			return false
		}
		if a.waiting.CompareAndSwap(n, n+1) {
			return true
		}
	}
}
