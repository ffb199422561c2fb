package fishjam

import (
	"encoding/json"

	"github.com/fjord-media/fjord/sfu/internal/connection"
	"github.com/fjord-media/fjord/sfu/internal/dialect"
	"github.com/fjord-media/fjord/sfu/internal/eventlog"
	"github.com/fjord-media/fjord/sfu/transport"
)

// move is the state of rounds while the client moves to another node.
type move struct {
	servers   []connection.Server // of that node; nil for a client without a transport
	requested bool                // the client has got them
	onHeld    func(*connection.Negotiation)

	held   *connection.Negotiation // the client's offer, until the other node has ICE credentials for it
	number uint64                  // of that offer
}

// report crosses between nodes as JSON: fields may be added, but not renamed.
type report struct {
	ResumeID      string
	Acknowledged  uint64   // events that were dropped from the log
	Events        [][]byte // the rest
	Received      uint64
	Again, Wanted bool
}

// mover implements dialect.Mover.
type mover struct{ r *rounds }

func (m mover) BeginMove(servers []connection.Server, held func(*connection.Negotiation)) {
	r := m.r
	if !r.status().Open { // it has no candidates to gather
		r.move, r.state = &move{}, moving
		held(nil)
		return
	}
	r.move, r.wanted = &move{servers: servers, onHeld: held}, true
	r.needed()
}

// holds takes the offer with which the client moves. No other round begins after it, so the m-lines
// and the published tracks stay as the other node learns them.
func (r *rounds) holds(number uint64, n *connection.Negotiation) bool {
	if r.move == nil || !r.move.requested || !n.Restarts {
		return false
	}
	r.stopTimer()
	r.state, r.move.held, r.move.number = moving, n, number
	r.call.session.Connection().Hold(n)
	r.move.onHeld(n)
	return true
}

func (m mover) AnswerMove(local transport.Local) { m.answerHeld(&local) }

// answerHeld reports false if the session has failed.
func (m mover) answerHeld(local *transport.Local) bool {
	c, move := m.r.call, m.r.move
	if move == nil || move.held == nil {
		return true
	}
	n := move.held
	move.held = nil
	answer, err := c.session.Connection().AnswerHeld(n, local)
	if err != nil {
		c.session.Fail(err)
		return false
	}
	c.tellAnswer(move.number, n, answer)
	c.answered()
	return true
}

func (m mover) CancelMove() {
	r := m.r
	if !m.answerHeld(nil) { // the client waits for an answer
		return
	}
	requested := r.move != nil && r.move.requested
	r.move = nil
	if r.state == moving {
		r.state = idle
	}
	if requested || r.again {
		r.retries = 0 // the move may have used them up, and the client still needs this node's servers
		r.needed()
	}
}

func (m mover) Snapshot() any { return m.r.call.features }

func (m mover) Report() any { return m.report() }

func (m mover) report() report {
	resume := &m.r.call.socket.resume
	return report{ResumeID: resume.id, Received: resume.handled, Again: m.r.again, Wanted: m.r.wanted}
}

func (m mover) Stop() any {
	s, state := m.r.call.socket, m.report()
	state.Acknowledged, state.Events = s.resume.sent.All()
	s.resume.end()
	s.Attach(nil)
	return state
}

// Restore begins the log, in which events wait until Continue.
func (s *socket) Restore(snapshot json.RawMessage) (dialect.Join, error) {
	var f features
	if err := json.Unmarshal(snapshot, &f); err != nil {
		return dialect.Join{}, err
	}
	s.resume.begin()
	s.resume.possible.Store(f.Resumes)
	return s.join(f), nil
}

func (s *socket) Expect(text json.RawMessage) {
	var state struct{ Received uint64 }
	_ = json.Unmarshal(text, &state) // Continue reports the error
	s.resume.received.Store(state.Received)
}

func (m mover) Continue(text json.RawMessage, recovering bool) error {
	var state report
	if err := json.Unmarshal(text, &state); err != nil {
		return err
	}
	r, s := m.r, m.r.call.socket
	_, early := s.resume.sent.All()
	s.resume.id, s.resume.sent, s.resume.handled = state.ResumeID, eventlog.After(state.Acknowledged), state.Received
	for _, event := range state.Events {
		s.resume.sent.Add(event)
	}
	for _, event := range early {
		s.tellEncoded(event)
	}
	r.again, r.wanted = state.Again || recovering, state.Wanted || recovering
	r.generation = r.status().Generation
	r.confirmed = r.generation
	return nil
}

// arrived begins the round that the other node has left undone.
func (r *rounds) arrived() {
	if r.state == idle && r.again {
		r.needed()
	}
}
