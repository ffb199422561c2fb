package span

import (
	"cmp"
	"context"

	"github.com/fjord-media/fjord/internal/base/run"
	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/wire/closereason"
)

func (d *websockets) atMediaNode(from string, m toMediaNode) {
	d.mu.Lock()
	defer d.mu.Unlock()
	key := socketKey{from, m.Socket}
	switch r := d.remote[key]; {
	case m.Join != nil:
		d.accept(key, *m.Join)
	case r == nil:
	case m.Lost:
		d.detach(r)
	case m.Paused:
		offer(r.events, []byte{})
	case m.Answers != nil:
		offer(r.answers, *m.Answers)
	default:
		if m.Event == nil && r.reason == "" {
			r.reason = cmp.Or(m.Reason, room.UnknownReason)
		}
		if !offer(r.events, m.Event) {
			r.Close(closeRestart, closereason.NodeLost) // the signaling node ignores the window
		}
	}
}

// detach says that a websocket is lost, although its client has not closed it. d.mu is held.
func (d *websockets) detach(r *remoteSocket) {
	delete(d.remote, r.key)
	close(r.detached)
}

// accept joins a websocket of another node. d.mu is held.
func (d *websockets) accept(key socketKey, j joining) {
	d.serve(key, j, func(ctx context.Context, r *remoteSocket) (room.PeerSession, error) {
		r.send(toSignalingNode{Joining: true})
		return d.service.media.joinMedia(ctx, j, r)
	})
}

// serve runs a remoteSocket, from its join on. d.mu is held.
func (d *websockets) serve(key socketKey, j joining, join func(context.Context, *remoteSocket) (room.PeerSession, error)) {
	s := d.service
	ctx, end := context.WithCancel(context.Background())
	r := &remoteSocket{
		links: s.links, key: key, client: j.client(), events: make(chan []byte, window+2), paused: make(chan struct{}, 1),
		answers: make(chan bool, 1), detached: make(chan struct{}), end: end, members: s.opts.Members,
	}
	d.remote[key] = r
	failed := func(error) { r.Close(closeInternal, "Internal server error") }
	s.opts.Group.GoOwned("remote socket", failed, func(group context.Context) error {
		defer run.OnDone(group, run.EndNode, end)()
		defer d.forgetRemote(r)
		session, err := join(ctx, r)
		if err != nil && d.isReplaced(r) { // the signaling node would take the refusal for that of the later move
			end()
			return nil
		}
		r.serve(ctx, s, j, session, err)
		return nil
	})
}

func (d *websockets) isReplaced(r *remoteSocket) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.remote[r.key] != r
}

// closeInternal is the close code of a websocket whose goroutine has panicked.
const closeInternal = 1011

func (d *websockets) forgetRemote(r *remoteSocket) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.remote[r.key] == r {
		delete(d.remote, r.key)
	}
}
