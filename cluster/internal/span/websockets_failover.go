package span

import (
	"context"
	"time"

	"github.com/fjord-media/fjord/cluster/internal/replica"
	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/wire/closereason"
)

// When the media node of a client that cannot resume is lost, the node with its websocket joins it to a
// standby node, which continues from the session's last checkpoint (sfu/checkpoint.go).

// failoverLimit is how long the client may take to connect there. Then its websocket is closed.
const failoverLimit = 5 * time.Second

// checkpoint is a media node's last state of a session.
type checkpoint struct {
	State []byte   `json:",omitzero"` // nil: the previous one is outdated
	Turns []string `json:",omitzero"` // connection.knownTurns
	// Generation is the connection's. A failover must not replace a later one.
	Generation replica.Stamp `json:",omitzero"`
}

// failoverState is guarded by websockets.mu.
type failoverState struct {
	checkpoint *checkpoint
	unhandled  [][]byte      // the client's events that the media node has not acknowledged
	reconnects chan struct{} // during a failover; closed when the client's media flow again
}

// leave has the websockets of a media node go to another, if they are still joining or have a target.
func (d *websockets) leave(name string, hasTarget func(*forwardedSocket) bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	for key, r := range d.forwarded {
		switch {
		case key.node != name || key != r.key || r.isWaiting():
		case !r.joined:
			r.close(closeRestart, closereason.NodeLost)
		case r.checkpoint != nil && hasTarget(r):
			d.failOver(r)
		}
	}
}

// failOver reports false if the websocket must be closed instead. d.mu is held.
func (d *websockets) failOver(r *forwardedSocket) bool {
	c, lost := r.checkpoint, r.key
	if c == nil || r.pause != nil || r.abandoned || r.isOver() {
		return false
	}
	// The old node is ignored from here on, so the client stays at this checkpoint.
	d.sendTo(lost, toMediaNode{Gone: true, Lost: true, Reason: room.NodeLost})
	delete(d.forwarded, lost)
	r.key.node, r.checkpoint = "", nil
	d.forwarded[r.key] = r
	s := d.service
	s.opts.Group.GoOwned("failover", func(error) { d.redirect(r, closereason.NodeLost) }, func(ctx context.Context) error {
		if cause := s.failOver(ctx, r, lost.node, c); cause != "" {
			s.opts.Logger.Warn("a peer of a lost media node must join again", "room_id", r.room, "peer_id", r.peer, "node", lost.node, "reason", cause)
			d.redirect(r, closereason.NodeLost)
		}
		return nil
	})
	return true
}

// rejoin returns a channel that is closed when the client's media flow.
func (d *websockets) rejoin(r *forwardedSocket, target replica.Node, j joining) <-chan struct{} {
	d.mu.Lock()
	defer d.mu.Unlock()
	reconnects := make(chan struct{})
	if d.forwarded[r.key] != r || r.isOver() { // the websocket has closed meanwhile
		close(reconnects)
		return reconnects
	}
	delete(d.forwarded, r.key)
	d.last++
	r.key, r.reconnects = socketKey{target.Name(), d.last}, reconnects
	d.forwarded[r.key] = r
	d.sendTo(r.key, toMediaNode{Join: &j})
	for _, event := range r.unhandled {
		d.sendTo(r.key, toMediaNode{Event: event})
	}
	return reconnects
}
