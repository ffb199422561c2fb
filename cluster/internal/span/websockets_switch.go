package span

import (
	"context"
	"time"

	"github.com/fjord-media/fjord/internal/wire/closereason"
)

// pauseLimit is above the time that a move may take from the pause on.
const pauseLimit = 20 * time.Second

// socketPause is the state of a forwardedSocket during a move. It is guarded by websockets.mu.
type socketPause struct {
	target socketKey
	held   []toSignalingNode // of the target
	over   chan struct{}
}

// pause is called with d.mu held.
func (d *websockets) pause(r *forwardedSocket, target string) {
	d.endPause(r, false)
	p := &socketPause{target: socketKey{target, r.key.number}, over: make(chan struct{})}
	r.pause, d.forwarded[p.target] = p, r
	d.service.opts.Group.GoOwned("pause a websocket", func(error) { d.redirect(r, closereason.NodeLost) }, func(ctx context.Context) error {
		r.sending.Lock()
		defer r.sending.Unlock()
		r.send(toMediaNode{Paused: true})
		select {
		case <-p.over:
		case <-r.over:
		case <-ctx.Done():
		case <-time.After(pauseLimit):
			d.redirect(r, closereason.NodeLost)
		}
		return nil
	})
}

// endPause continues with the target or with the old media node. d.mu is held.
func (d *websockets) endPause(r *forwardedSocket, switched bool) {
	p := r.pause
	if p == nil {
		return
	}
	r.pause = nil
	defer close(p.over)
	if !switched {
		delete(d.forwarded, p.target)
		return
	}
	delete(d.forwarded, r.key)
	r.key, r.checkpoint = p.target, nil
	for _, m := range p.held {
		d.forward(r, m)
	}
}
