package sfu

import (
	"encoding/json"
	"errors"
	"time"

	"github.com/fjord-media/fjord/sfu/internal/forward"
	"github.com/fjord-media/fjord/sfu/internal/relay"
	"github.com/fjord-media/fjord/sfu/internal/turn"
)

// The published SDKs cannot resume, but they follow an ICE restart to another node, with a new DTLS
// handshake. So the node with such a client's websocket keeps a checkpoint of its session, from which
// a standby node continues when this one is lost.
//
// Invariant: a checkpoint has no SRTP keys, and the client knows exactly what it says. It is withdrawn
// before any event that outdates it.
//
// So a session has none during a negotiation, for some seconds after a change in its room, and in a room
// of more than about 100 participants with audio and video (maxCheckpoint). Its client must then join again.

// Each change in a room outdates the checkpoints of all its sessions, and they share their connection
// with the nodes' heartbeats. So their size and rate are bounded.
const (
	checkpointDelay = 100 * time.Millisecond // gathers the changes of one moment
	maxCheckpoint   = 128 << 10
	checkpointRate  = 32 << 10 // bytes per second of one session
)

// checkpoint crosses as JSON: fields may be added, but not renamed.
type checkpoint struct {
	Credentials turn.Credentials
	Snapshot    *relay.Snapshot
	Report      *relay.Report
}

// checkpoints keeps the checkpoint of a session up to date, on its mailbox.
type checkpoints struct {
	session    *session
	valid      bool // the other node has one
	scheduled  bool
	recovering bool // the session continues from one, and DTLS is not done yet
	changes    int
	size       int // of the last one
}

// outdate withdraws the checkpoint, and has the next one made.
func (c *checkpoints) outdate() {
	s := c.session
	if s.peer.options.Checkpoints == nil || !s.connection.Recoverable() {
		return
	}
	c.changes++
	if c.valid {
		c.valid = false
		s.peer.options.Checkpoints(nil)
	}
	if !c.scheduled && !s.closed {
		c.scheduled = true
		s.after(max(checkpointDelay, time.Duration(c.size)*time.Second/checkpointRate), c.make)
	}
}

// make does nothing during a negotiation, whose success calls outdate.
func (c *checkpoints) make() {
	s, changes := c.session, c.changes
	c.scheduled = false
	if s.client.Negotiating() || !s.connection.ReachesStandbys() {
		return
	}
	s.snapshot(nil, func(state *relay.Snapshot, _ []byte) {
		s.post(func() {
			s.peer.room.postStates(s, func(present []EndpointState) {
				if c.changes == changes {
					c.send(checkpoint{s.connection.KeptCredentials(), state, s.report(state, present)})
				}
			})
		})
	})
}

func (c *checkpoints) send(state checkpoint) {
	text := forward.RawJSON(state)
	c.size, c.valid = len(text), len(text) <= maxCheckpoint
	if c.valid {
		c.session.peer.options.Checkpoints(text)
	}
}

// postStates runs a function on a session's mailbox, after the notices of exactly these endpoints.
func (r *Room) postStates(s *session, fn func(present []EndpointState)) {
	r.mu.Lock()
	defer r.mu.Unlock()
	present := r.states()
	s.post(func() { fn(present) })
}

// connected is called when DTLS is done.
func (c *checkpoints) connected() {
	if !c.recovering {
		return
	}
	s := c.session
	c.recovering = false
	s.peer.log.Info("the peer's connection continues here after the loss of its media node")
	s.peer.options.Checkpoints(nil)
	s.connection.Link().RequestKeyFrames() // the subscribers' earlier requests could not be sent
}

// recoverFrom joins the room with the session of a checkpoint, and has the client connect to this node.
func (p *Peer) recoverFrom(text []byte) error {
	var c checkpoint
	if err := json.Unmarshal(text, &c); err != nil {
		return err
	}
	if c.Snapshot == nil || c.Report == nil || c.Credentials.Username == "" {
		return errors.New("the checkpoint is incomplete")
	}
	s, err := p.restoreSession(c.Snapshot, c.Credentials)
	if err != nil {
		return err
	}
	p.room.engine.socket.Turn().Accept(c.Credentials)
	s.checkpoints.recovering = true
	err = s.continueFrom(c.Report, true)
	if err == nil {
		err = s.connection.Recover(c.Snapshot.Parts.Snapshot, c.Report.Parts.Report, p.newTrack)
	}
	if err == nil {
		err = s.enter()
	}
	if err != nil {
		s.close()
	}
	return err
}
