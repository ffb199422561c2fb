package sockets

import (
	"context"
	"errors"
	"time"

	"github.com/coder/websocket"

	"github.com/fjord-media/fjord/internal/base/run"
	"github.com/fjord-media/fjord/internal/rules/admit"
)

// admissionRetry is the interval at which a socket in the waiting room tries its token again.
const admissionRetry = time.Second

// readResult is the result of socket.read.
type readResult struct {
	kind websocket.MessageType
	data []byte
	err  error
}

// read takes over the read that awaitAdmission has begun, if there is one.
func (p *peerSession) read(ctx context.Context) (websocket.MessageType, []byte, error) {
	if p.pending == nil {
		return p.socket.read(ctx)
	}
	m := <-p.pending
	p.pending = nil
	return m.kind, m.data, m.err
}

// awaitAdmission keeps the socket of a Fishjam SDK open and unauthenticated, because such a client
// would soon stop reconnecting. The socket gets only pings, and is read so that its end is noticed.
func (p *peerSession) awaitAdmission(ctx context.Context, enter func() error) error {
	pending := make(chan readResult, 1) // the reader must not outlast the socket
	p.pending = pending
	run.Timer(0, func(err error) { pending <- readResult{err: err} }, func() {
		kind, data, err := p.socket.read(ctx)
		pending <- readResult{kind: kind, data: data, err: err}
	})
	err := admit.ErrWaiting
	for errors.Is(err, admit.ErrWaiting) {
		select {
		case <-pending:
			return err
		case <-time.After(admissionRetry):
		}
		p.socket.push([]byte(pingFrame))
		err = enter()
	}
	return err
}
