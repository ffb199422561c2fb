package sfu

import (
	"encoding/json"
	"errors"
	"strings"
	"time"

	"github.com/pion/rtcp"

	"github.com/fjord-media/fjord/internal/run"
	"github.com/fjord-media/fjord/sfu/signal"
	"github.com/fjord-media/fjord/sfu/turn"
)

// The published SDKs cannot resume, but they follow an ICE restart to another node, with a new DTLS
// handshake. So the node with such a client's websocket keeps a checkpoint of its session, from which
// a standby node continues when this one is lost.
//
// Invariant: a checkpoint has no SRTP keys, and the client knows exactly what it says. It is withdrawn
// before any event that outdates it.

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
	Snapshot    *snapshot
	Report      *report
}

// checkpointing is of the mailbox.
type checkpointing struct {
	possible  bool // the client takes new keys in an ICE restart
	valid     bool // the other node has one
	scheduled bool
	changes   int
	size      int // of the last one
}

// isLibWebRTC reports whether an offer is of Chromium, Safari or a mobile SDK. Firefox and Pion stay
// silent after an answer with another fingerprint.
func isLibWebRTC(sdp string) bool {
	_, origin, _ := strings.Cut(sdp, "\no=")
	origin, _, _ = strings.Cut(origin, "\r")
	return strings.HasPrefix(origin, "- ") && strings.HasSuffix(origin, " IN IP4 127.0.0.1")
}

// isTransient reports whether an event leaves a checkpoint valid.
func isTransient(m signal.Message) bool {
	switch m.(type) {
	case signal.VADNotification, signal.BandwidthEstimation, signal.EncodingSwitched:
		return true
	}
	return false
}

// outdateCheckpoint withdraws the checkpoint, and has the next one made.
func (s *session) outdateCheckpoint() {
	if s == nil || !s.checkpointing.possible || !s.hasStandbys || s.peer.options.Checkpoints == nil {
		return
	}
	c := &s.checkpointing
	if c.changes++; c.valid {
		c.valid = false
		s.peer.options.Checkpoints(nil)
	}
	if !c.scheduled && !s.closed {
		c.scheduled = true
		run.Timer(max(checkpointDelay, time.Duration(c.size)*time.Second/checkpointRate), s.fail, func() { s.post(s.makeCheckpoint) })
	}
}

// makeCheckpoint does nothing during a negotiation, whose success calls outdateCheckpoint.
func (s *session) makeCheckpoint() {
	c := &s.checkpointing
	if c.scheduled = false; s.negotiation.state != idle || !s.ready {
		return
	}
	if route := s.transport.Route(); route == nil || route.Protocol() == "tls" { // standbys have no TLS server
		return
	}
	state, changes := s.snapshot(), c.changes
	s.transport.OnMedia(func() {
		s.addReception(state)
		s.post(func() { s.sendCheckpoint(state, changes) })
	})
}

func (s *session) sendCheckpoint(state *snapshot, changes int) {
	room, c := s.peer.room, &s.checkpointing
	room.mu.Lock()
	defer room.mu.Unlock()
	others := room.states()
	s.post(func() { // after the notices of exactly these endpoints
		if c.changes != changes {
			return
		}
		text := rawJSON(checkpoint{s.credentials, state, s.describeState(state, others)})
		if c.size, c.valid = len(text), len(text) <= maxCheckpoint; c.valid {
			s.peer.options.Checkpoints(text)
		}
	})
}

// recovered is called when DTLS is done.
func (s *session) recovered() {
	s.recovering = false
	s.log.Info("the peer's connection continues here after the loss of its media node")
	s.peer.options.Checkpoints(nil)
	s.requestKeyFrames() // the subscribers' earlier requests could not be sent
}

// recoverFrom joins the room with the session of a checkpoint, and has the client connect to this node.
func (p *Peer) recoverFrom(text []byte) {
	s := newSession(p, nil)
	if err := s.restoreCheckpoint(text); err != nil {
		p.log.Warn("the peer's connection cannot continue here, so it must join again", "error", err)
		s.close()
		return
	}
	m, err := p.room.join(s)
	if err != nil {
		p.log.Warn("peer cannot connect", "error", err)
		s.close()
		return
	}
	s.member, p.session = m, s
	s.publishArrived()
}

func (s *session) restoreCheckpoint(text []byte) error {
	var c checkpoint
	if err := json.Unmarshal(text, &c); err != nil {
		return err
	}
	if c.Snapshot == nil || c.Report == nil || c.Credentials.Username == "" {
		return errors.New("the checkpoint is incomplete")
	}
	// Packets were lost, and the sequence numbers of the checkpoint are old.
	for i := range c.Snapshot.Lines {
		c.Snapshot.Lines[i].Track.Lineage = 0
	}
	s.credentials = c.Credentials
	s.peer.room.engine.socket.Turn().Accept(s.credentials)
	s.restoreOptions(c.Snapshot)
	s.down.realignment.Store(&realignment{})
	if err := s.continueFrom(c.Report); err != nil {
		return err
	}
	if err := s.restoreReception(c.Snapshot); err != nil {
		return err
	}
	// A client that has moved away from this node knows its fingerprint, and would keep the old keys.
	if err := s.transport.RenewCertificate(); err != nil {
		return err
	}
	for _, state := range c.Report.Published {
		s.continuePublished(state)
	}
	for _, from := range s.up.order {
		from.restart()
	}
	for _, l := range s.slots { // the client's decoders start afresh with new SSRCs
		l.sending, l.ssrc, l.rtx = false, s.freshSSRC(), s.freshSSRC()
	}
	// The browser would send its ClientHello on the dead path, and retransmit it with a backoff.
	s.recovering, s.dtlsClient, s.negotiation.again, s.negotiation.wanted = true, true, true, true
	return nil
}

// realignment is a downlink's state until its transport-wide sequence numbers are above the lost
// node's. While they are below, the client's feedback reaches up to those, and so reports all packets
// in flight as lost.
type realignment struct {
	skipped bool
	to      uint16
}

// skipsFeedback reports whether a feedback message is to be ignored. It runs on the media goroutine.
func (d *downlink) skipsFeedback(p *rtcp.TransportLayerCC) bool {
	r := d.realignment.Load()
	if r == nil {
		return false
	}
	last := p.BaseSequenceNumber + p.PacketStatusCount - 1
	if ahead := int16(last - uint16(d.sequence.Load())); ahead > 0 {
		d.sequence.Add(uint32(ahead))
		r.skipped, r.to = true, last
		return true
	}
	if r.skipped && int16(p.BaseSequenceNumber-r.to) <= 0 {
		return true
	}
	d.realignment.Store(nil)
	return false
}
