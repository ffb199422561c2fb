package livekit

import (
	"encoding/json"
	"errors"
	"time"

	lk "github.com/fjord-media/fjord/internal/wire/livekit"
	"github.com/fjord-media/fjord/internal/wire/livekit/lkpb"
	"github.com/fjord-media/fjord/sfu/internal/connection"
	"github.com/fjord-media/fjord/sfu/internal/dialect"
	"github.com/fjord-media/fjord/sfu/transport"
)

// A client restarts ICE and takes new TURN servers only when it resumes. So a move begins with a
// request to resume, while the media continue here. The websocket's handler then follows the session
// to the other node without the client's help.

const (
	// downlinkLead lets the second connection switch first. This node sends to the client until both
	// have switched, whereas the client's own media wait at the other node from its switch on.
	downlinkLead = 250 * time.Millisecond
	// settleTime is how long SDKs take from their offer to the end of a resume: Rust 1 s and JavaScript 2 s.
	// The resume fails if the websocket closes before, as one on a draining node does at the end of a move.
	settleTime = 2100 * time.Millisecond
	// helloLimit is how long a resume waits for the end of a move. SDKs give up after 5 s, and the
	// client may have lost the answer with its websocket.
	helloLimit = 3 * time.Second
	// maxDeferred bounds the requests that wait for the end of a move, in bytes.
	maxDeferred = 2 << 20
)

// move implements dialect.Mover.
type move struct {
	call     *call
	arriving bool // until the roster has what differs on this node
	attempt  int  // the number of canceled moves

	servers   []connection.Server           // of the other node
	onHeld    func(*connection.Negotiation) // nil: the client is not moving
	resumed   bool                          // the client has these servers
	held      *connection.Negotiation       // its offer, until that is answered
	heldID    uint32
	unsettled bool // see settleTime

	// From the snapshot on, requests wait. The handler repeats them to the other node.
	frozen       bool
	deferred     []lk.Inbound
	deferredSize int
}

func (m *move) BeginMove(servers []connection.Server, held func(*connection.Negotiation)) {
	m.servers, m.onHeld = servers, held
	m.call.socket.leave(lkpb.DisconnectReason_MIGRATION, lkpb.LeaveRequest_RESUME)
}

// destination is where a client that resumes restarts ICE.
func (m *move) destination() []connection.Server {
	if m.onHeld == nil {
		return m.call.session.Connection().Servers()
	}
	m.resumed, m.held = true, nil
	return m.servers
}

// holds takes the offer with which the client moves.
func (m *move) holds(id uint32, n *connection.Negotiation) bool {
	// A first offer has no keys yet. Its client stays, until the next attempt.
	if !m.resumed || !n.Restarts || !m.call.session.Connection().Status().Ready || !m.hasOffered() {
		return false
	}
	m.held, m.heldID = n, id
	m.call.session.Connection().Hold(n)
	return true
}

// advance takes the snapshot once the client has new credentials for all its connections.
func (m *move) advance() {
	restarted := m.held != nil || m.resumed && !m.hasOffered()
	switch n := &m.call.negotiation; {
	case !restarted || m.frozen || n.offerer() != nil && n.Outstanding:
	case m.unsettled:
		m.call.session.After(settleTime, func() {
			m.unsettled = false
			m.advance()
		})
	default:
		m.frozen = true
		m.onHeld(m.held)
	}
}

// hasOffered is false for a client that has only received, on its second connection.
func (m *move) hasOffered() bool { return m.call.session.Connection().Status().Answers > 0 }

// defers reports whether a frame must wait for the end of the move.
func (m *move) defers(in lk.Inbound, size int) bool {
	if !m.frozen {
		return false
	}
	if in.Hello != nil {
		m.limitHello()
	}
	const overhead = 256
	if m.deferredSize += size + overhead; m.deferredSize > maxDeferred {
		m.call.socket.reconnect(errors.New("it has sent too many requests during a move"))
	} else {
		m.deferred = append(m.deferred, in)
	}
	return true
}

func (m *move) limitHello() {
	attempt := m.attempt
	m.call.session.After(helloLimit, func() {
		if m.attempt == attempt {
			m.call.session.AbortMove(errors.New("the client has resumed again before it reached the other node"))
		}
	})
}

func (m *move) AnswerMove(local transport.Local) {
	n, held := &m.call.negotiation, m.held
	if n.offerer() == nil {
		m.answerHeld(&local)
		return
	}
	n.redirect(local)
	m.call.session.After(downlinkLead, func() {
		if m.held == held {
			m.answerHeld(&local)
		}
	})
}

func (m *move) answerHeld(local *transport.Local) {
	if m.held == nil {
		return
	}
	answer, err := m.call.session.Connection().AnswerHeld(m.held, local)
	if m.held = nil; err != nil {
		m.call.socket.reconnect(err)
		return
	}
	m.call.negotiation.tellAnswer(m.heldID, answer)
}

// CancelMove has a client resume once more if it has the other node's TURN servers.
func (m *move) CancelMove() {
	m.answerHeld(nil)
	c, was := m.call, *m
	*m = move{call: c, attempt: was.attempt + 1}
	if was.frozen {
		c.session.Connection().ResumeData()
	}
	if was.resumed {
		c.socket.leave(lkpb.DisconnectReason_MIGRATION, lkpb.LeaveRequest_RESUME)
	}
	for _, in := range was.deferred {
		c.socket.handle(in, 0)
	}
	c.negotiation.proceed()
}

// wrapped has a state, whose fields would otherwise share an object with those of the connection.
type wrapped[T any] struct{ LiveKit T }

type snapshot struct {
	features
	Recorder bool
}

type report struct {
	Self         *self
	Roster       *roster
	Publications *publications
	Reception    *reception
	Negotiation  *negotiation
	Speakers     *speakers
	Handled      uint64
	Continues    bool // the client has got all responses
	Sequence     sequenceState
	// Transcripts are only in the result of Stop, because no checkpoint may keep what was said.
	Transcripts []*transcript `json:",omitzero"`
}

func (m *move) Snapshot() any {
	return wrapped[snapshot]{LiveKit: snapshot{m.call.features, m.call.self.Profile.Permission.GetRecorder()}}
}

func (m *move) Report() any { return m.report() }

func (m *move) report() wrapped[report] {
	c := m.call
	return wrapped[report]{LiveKit: report{
		Self: &c.self, Roster: c.roster.save(), Publications: &c.publications, Reception: &c.reception, Negotiation: &c.negotiation, Speakers: &c.speakers,
		Handled: c.socket.handled, Continues: c.socket.send != nil, Sequence: c.data.sequence.save(),
	}}
}

func (m *move) Stop() any {
	defer m.call.socket.Attach(nil)
	state := m.report()
	state.LiveKit.Transcripts = m.call.captions.transcripts.swap(nil)
	return state
}

func (s *socket) Restore(text json.RawMessage) (dialect.Join, error) {
	var state wrapped[snapshot]
	if err := json.Unmarshal(text, &state); err != nil {
		return dialect.Join{}, err
	}
	return newCall(s, state.LiveKit.features).join(state.LiveKit.Recorder), nil
}

func (m *move) Continue(text json.RawMessage, _ bool) error {
	c, state := m.call, m.report() // its pointers lead to the parts of the call
	if err := json.Unmarshal(text, &state); err != nil {
		return err
	}
	c.roster.restore()
	c.socket.handled, c.socket.continues = state.LiveKit.Handled, state.LiveKit.Continues
	c.data.sequence.restore(state.LiveKit.Sequence)
	c.captions.transcripts.swap(state.LiveKit.Transcripts)
	if !c.socket.continues {
		c.data.websocketLost()
	}
	c.data.setSender(c.self.endpoint().Describe(c.self.Profile))
	c.joined, m.arriving = true, true
	return nil
}

// arrived starts the timers, and the work that the other node has left undone.
func (m *move) arrived() {
	c := m.call
	m.arriving = false
	c.roster.catchUp()
	c.self.share()
	for p, t := range c.roster.tracks {
		if t.Suspended { // its stream starts again
			t.Suspended = false
			c.reception.tellStream(p, t)
		}
	}
	c.reception.announceStreams()
	c.publications.arrived()
	c.speakers.schedule()
	c.data.awaitReplay()
	c.quality.start()
	c.negotiation.proceed()
}
