package fishjam

import (
	"sync/atomic"

	"github.com/fjord-media/fjord/sfu/internal/eventlog"
	"github.com/fjord-media/fjord/sfu/internal/random"
	"github.com/fjord-media/fjord/sfu/signal"
)

// A client that has announced resume keeps its session when it changes websockets. Both ends count
// media events, and resend what the other has not received (docs/develop/protocol.md).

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

// count numbers an event of the client. Events that are refused count too, as they do for the client.
func (r *resumption) count() uint64 {
	if r.uncounted.Swap(false) {
		return r.received.Load()
	}
	return r.received.Add(1)
}

// begin starts the log with the next event, and returns the id by which the client resumes.
func (r *resumption) begin() string {
	r.id, r.sent = random.Name(8), eventlog.Log{}
	r.possible.Store(true)
	return r.id
}

func (r *resumption) end() {
	r.id, r.sent = "", eventlog.Log{}
	r.possible.Store(false)
}

func (s *socket) Resumable() bool { return s.resume.possible.Load() }

// Skip counts the event, because the client does.
func (s *socket) Skip() { s.resume.count() }

// Reattach keeps the client's events until the first event of the websocket says whether it resumes.
func (s *socket) Reattach(send func([]byte)) func() {
	s.resume.uncounted.Store(true)
	return func() { s.send, s.resume.next = nil, send }
}

// resumes takes the first event of a reattached websocket. Unless it resumes the session, the
// session ends and the event is still to be handled.
func (s *socket) resumes(e signal.Event, received uint64) bool {
	r := &s.resume
	s.send, r.next = r.next, nil
	ping, _ := e.(signal.Ping)
	missed, kept := r.sent.After(ping.Received)
	if r.id == "" || ping.Resume != r.id || !kept {
		if ping.Resume != "" && ping.Resume == r.id {
			s.log.Info("peer cannot resume: it has missed too many events", "limit_bytes", eventlog.MaxBytes)
		}
		s.peer.Retire()
		return false
	}
	s.send(s.encode(signal.Pong{Resumed: true, Received: received}))
	for _, event := range missed {
		s.send(event)
	}
	s.log.Debug("peer resumed", "events_sent_again", len(missed))
	return true
}

// pong answers a ping, and exchanges acknowledgements with a client that may resume.
func (s *socket) pong(e signal.Ping, received uint64) {
	if s.resume.id != "" {
		s.resume.sent.Acknowledge(e.Received)
		s.tell(signal.Pong{Received: received})
		return
	}
	if e.Fallback == nil {
		s.tell(signal.Pong{})
		return
	}
	s.resume.received.Store(0) // the client's own connect follows the pong, and changes nothing
	s.resume.handled = 0
	s.tell(signal.Pong{})
	s.connect(*e.Fallback, true)
}
