package span

import (
	"slices"
	"sync"
	"time"

	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/rules/admit"
	"github.com/fjord-media/fjord/internal/wire/closereason"
)

// joinTerms are what the signaling node has decided about a websocket when it joined.
type joinTerms struct {
	waits bool // for its media node, for up to sessionWait of silence
	late  bool // a drain does not wait for it, or new joins could prolong the drain without limit
	at    time.Time
}

// forwardedSocket is a websocket of this node whose media are on another.
type forwardedSocket struct {
	joinTerms
	all      *websockets
	room     room.ID
	peer     string
	region   string
	sink     room.PeerSink
	answers  chan error    // nil for Joining, then the result
	window   chan struct{} // a value for each place in use
	over     chan struct{}
	overOnce sync.Once
	sending  sync.Mutex // held by Receive, and during a pause

	// guarded by websockets.mu
	key                        socketKey
	pause                      *socketPause
	joined, abandoned, resumes bool
	failoverState
}

func (r *forwardedSocket) send(m toMediaNode) {
	r.all.mu.Lock()
	key := r.key
	r.all.mu.Unlock()
	r.all.sendTo(key, m)
}

// Receive implements room.PeerSession.
func (r *forwardedSocket) Receive(mediaEvent []byte) {
	if len(mediaEvent) == 0 {
		return
	}
	r.sending.Lock()
	defer r.sending.Unlock()
	for range places(mediaEvent) {
		select {
		case r.window <- struct{}{}:
		case <-r.over:
			return
		}
	}
	if !r.isOver() { // a client that resumes relies on losing only its last events
		r.all.mu.Lock()
		defer r.all.mu.Unlock()
		r.unhandled = append(r.unhandled, mediaEvent)
		r.all.sendTo(r.key, toMediaNode{Event: mediaEvent})
	}
}

// Gone implements room.PeerSession.
func (r *forwardedSocket) Gone(reason error) {
	d := r.all
	d.mu.Lock()
	defer d.mu.Unlock()
	gone := toMediaNode{Gone: true, Lost: r.abandoned, Reason: room.DisconnectOf(reason)}
	if r.pause != nil {
		d.sendTo(r.pause.target, gone)
		d.endPause(r, false)
	}
	delete(d.forwarded, r.key)
	r.takeCheckpoint(&checkpoint{})
	d.sendTo(r.key, gone)
}

// isWaiting reports whether the join continues for up to sessionWait of silence. websockets.mu is held.
func (r *forwardedSocket) isWaiting() bool { return r.waits && !r.joined }

// isRecent reports whether a client that does not retry may still be connecting, so that a close would end its session.
func (r *forwardedSocket) isRecent() bool {
	return !admit.TicketOf(r.sink).Retries() && time.Since(r.at) < admit.ResumeTime
}

// abandon has the client reconnect. websockets.mu is held.
func (r *forwardedSocket) abandon() {
	r.abandoned = r.joined
	r.close(closeRestart, closereason.NodeLost)
}

// close closes the websocket, or leaves it to the next media node if this one has not taken it yet.
func (r *forwardedSocket) close(code int, reason string) {
	r.overOnce.Do(func() {
		close(r.over)
		if offer(r.answers, room.ErrUnreachable); r.joined {
			r.sink.Close(code, reason)
		}
	})
}

// takeCheckpoint is called with websockets.mu held.
func (r *forwardedSocket) takeCheckpoint(c *checkpoint) {
	if r.checkpoint = c; c.State == nil {
		r.checkpoint = nil
	}
	if r.reconnects != nil {
		close(r.reconnects)
		r.reconnects = nil
	}
}

// acknowledge takes the oldest event off the list. Its effect is in no checkpoint yet, and the media
// node may die before it withdraws the last one. websockets.mu is held.
func (r *forwardedSocket) acknowledge() {
	if r.checkpoint = nil; len(r.unhandled) > 0 {
		r.unhandled = slices.Delete(r.unhandled, 0, 1)
	}
}

func (r *forwardedSocket) isOver() bool {
	select {
	case <-r.over:
		return true
	default:
		return false
	}
}
