package sfu

import (
	"sync/atomic"

	"github.com/fjord-media/fjord/sfu/internal/eventlog"
	"github.com/fjord-media/fjord/sfu/signal"
)

// A client that has announced resume keeps its session when it changes websockets. Both ends count
// media events, and resend what the other has not received (docs/protocol.md).

// resumption is that state of a peer.
type resumption struct {
	possible atomic.Bool

	// of the callers of Receive and Reattach
	received  atomic.Uint64 // events since connect
	uncounted atomic.Bool   // the next event is the first of a websocket

	// of the mailbox
	handled uint64 // the number of the newest event that has reached it
	id      string // empty: the session cannot be resumed
	sent    eventlog.Log
	next    func([]byte) // the websocket whose first event has not arrived yet
}

// Resumable reports whether the peer's session may continue on another websocket.
func (p *Peer) Resumable() bool { return p.resumption.possible.Load() }

// Reattach is Attach for a client that may resume its session; its first event decides that. With
// nil, the peer has no websocket for now. Until the client resumes, its events are kept.
func (p *Peer) Reattach(send func(mediaEvent []byte)) {
	p.resumption.uncounted.Store(true)
	p.box.post(func() { p.send, p.resumption.next = nil, send })
}

// count numbers an event of the client. Events that are refused count too, as they do for the client.
func (r *resumption) count() uint64 {
	if r.uncounted.Swap(false) {
		return r.received.Load()
	}
	return r.received.Add(1)
}

// begin starts the log with the next event, and returns the id by which the client resumes.
func (r *resumption) begin() string {
	r.id, r.sent = randomName(8), eventlog.Log{}
	r.possible.Store(true)
	return r.id
}

func (r *resumption) end() {
	r.id, r.sent = "", eventlog.Log{}
	r.possible.Store(false)
}

// resumes takes the first event of a reattached websocket. Unless it resumes the session, the
// session ends and the event is still to be handled.
func (p *Peer) resumes(e signal.Event, received uint64) bool {
	r := &p.resumption
	p.send, r.next = r.next, nil
	ping, _ := e.(signal.Ping)
	missed, kept := r.sent.After(ping.Received)
	if r.id == "" || ping.Resume != r.id || !kept {
		if ping.Resume != "" && ping.Resume == r.id {
			p.log.Info("peer cannot resume: it has missed too many events", "limit_bytes", eventlog.MaxBytes)
		}
		p.room.mu.Lock()
		p.room.retireSession(p)
		p.room.mu.Unlock()
		p.end(nil)
		return false
	}
	if text, err := signal.Encode(signal.Pong{Resumed: true, Received: received}); err == nil {
		p.send(text)
	}
	for _, event := range missed {
		p.send(event)
	}
	p.log.Debug("peer resumed", "events_sent_again", len(missed))
	return true
}

// rejoin connects a client whose call is interrupted. As the DTLS client, this node begins the
// handshake a round trip earlier than the browser could.
func (p *Peer) rejoin(e signal.Connect) {
	if p.connect(e); p.session != nil {
		p.session.dtlsClient = true
	}
}

// pong answers a ping, and exchanges acknowledgements with a client that may resume.
func (p *Peer) pong(e signal.Ping, received uint64) {
	if p.resumption.id == "" {
		if e.Fallback != nil { // the client's own connect follows the pong, and changes nothing
			p.resumption.received.Store(0)
			p.resumption.handled = 0
			defer p.rejoin(*e.Fallback)
		}
		p.tell(signal.Pong{})
		return
	}
	p.resumption.sent.Acknowledge(e.Received)
	p.tell(signal.Pong{Received: received})
}
