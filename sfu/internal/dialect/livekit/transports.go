package livekit

import (
	"time"

	lk "github.com/fjord-media/fjord/internal/wire/livekit"
)

// descriptionWait is how long a client may take for its first offer or answer. One without media sends neither.
const descriptionWait = 3 * time.Second

// transports tells the handler when the client has connected after a join or a resume, because
// an SDK cannot change rooms before that.
type transports struct {
	call       *call
	connecting bool
	described  bool  // the client has sent an offer or an answer since
	due        int64 // see descriptionWait
}

func (t *transports) await() {
	t.connecting, t.described, t.due = true, false, t.call.session.Now()+int64(descriptionWait)
	t.call.socket.tellEncoded(lk.EncodeConnecting())
	t.call.session.After(descriptionWait, t.update)
}

// negotiated follows an offer or an answer of the client.
func (t *transports) negotiated() {
	t.described = true
	t.update()
}

func (t *transports) update() {
	if t.connecting && t.areUp() {
		t.connecting = false
		t.call.socket.tellEncoded(lk.EncodeConnected())
	}
}

func (t *transports) areUp() bool {
	c := t.call
	switch {
	case c.move.resumed: // it connects to another node
		return false
	case !t.described:
		return c.session.Now() >= t.due
	}
	return c.session.Connection().Status().Ready && !c.session.Connection().Restarts()
}
