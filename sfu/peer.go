package sfu

import (
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"sync/atomic"
	"time"

	"golang.org/x/time/rate"

	"github.com/fjord-media/fjord/internal/logx"
	"github.com/fjord-media/fjord/internal/run"
	"github.com/fjord-media/fjord/sfu/signal"
)

// PeerOptions configures a peer.
type PeerOptions struct {
	ID string
	// Simulcast allows the peer to publish simulcast tracks, and has it notified of its
	// bandwidth estimate.
	Simulcast bool
	// Metadata is shown unless the client connects with its own, other than an empty object.
	Metadata any
	// OneOffer is set for a client that cannot be asked for offers.
	OneOffer *OneOffer
	// Former are the tracks that the peer had on its previous media node.
	Former []TrackInfo
	// Standbys are results of Relay.TurnServers. A client that keeps its first TURN servers gets these
	// too, so that it can move to their nodes.
	Standbys []string
	// Arriving continues the connection that Relay.Admit has taken over.
	Arriving bool
	// Checkpoints is called in order with the client's events, and must not block. It gets what another
	// node needs to continue the session, or nil when the last of these is outdated.
	Checkpoints func(checkpoint []byte)
	// Checkpoint continues the session of a lost node. Checkpoints is first called when media flow again.
	Checkpoint []byte
}

// OneOffer is for clients that offer once, over HTTP, and never again (WHIP, RFC 9725).
type OneOffer struct {
	// Takes says whose tracks the client receives, of those that are there when it offers.
	Takes func(owner string) bool
	// Lost is called once, when the client has closed its connection, has failed to set it up,
	// or has been silent for ten seconds.
	Lost func()
}

// Peer is an endpoint behind a browser's RTCPeerConnection. Its methods may be
// called from any goroutine; what they cause happens later, in order.
type Peer struct {
	id      string
	room    *Room
	options PeerOptions
	log     *slog.Logger
	box     mailbox
	closed  atomic.Bool
	silence atomic.Int64 // as of the last tick
	waiting atomic.Int64 // bytes of media events that are not obeyed yet
	meter   qualityMeter

	resumption resumption
	retired    bool // guarded by room.mu

	dropsMessages bool // guarded by room.mu; see holdForConnect

	// of the mailbox's goroutine
	send       func([]byte) // nil: no socket
	session    *session     // nil: not connected
	arriving   *session     // until Attach; see arrival.go
	successor  *session     // see successor.go
	rules      Rules
	limiter    *rate.Limiter // bytes of metadata and messages
	complaints logx.Quota
}

func newPeer(r *Room, o PeerOptions) *Peer {
	p := &Peer{id: o.ID, room: r, options: o, log: r.log.With("peer_id", o.ID), rules: Rules{Permissions: DefaultPermissions()}, limiter: newByteLimiter()}
	p.box.tasks, p.box.delayed, p.box.name, p.box.failed = r.engine.tasks, &r.engine.delayed, "peer "+o.ID, p.crash
	return p
}

// ID is the peer's name.
func (p *Peer) ID() string { return p.id }

// Silence is how long no packet of the client has arrived, to within half a second.
func (p *Peer) Silence() time.Duration { return time.Duration(p.silence.Load()) }

// Attach says that the client's socket has joined: media events for it go to
// send, which must not block. The session of an earlier socket ends.
func (p *Peer) Attach(send func(mediaEvent []byte)) {
	p.box.post(func() {
		p.dropSuccessor()
		p.end(nil)
		if !p.closed.Load() {
			p.send, p.resumption.next = send, nil
		}
		if s := p.arriving; s != nil && !p.closed.Load() {
			p.arriving = nil
			s.arrive()
		}
		if checkpoint := p.options.Checkpoint; checkpoint != nil && p.options.Checkpoints != nil && !p.closed.Load() {
			p.options.Checkpoint = nil
			p.recoverFrom(checkpoint)
		}
	})
}

// Detach says that the socket is gone. As in the original the peer's media
// ends with it: a client that comes back begins anew.
func (p *Peer) Detach() {
	p.box.post(func() {
		p.dropSuccessor()
		p.end(nil)
		p.send = nil
	})
}

// maxWaiting is how many bytes of media events may wait: more comes only from a client
// that floods its socket.
const maxWaiting = 4 << 20

// Receive takes a media event of the client. Errors: ErrClosed, ErrFlood, and those
// of signal.Decode; nothing has happened then.
func (p *Peer) Receive(mediaEvent []byte) error {
	if p.closed.Load() {
		return fmt.Errorf("peer %s: %w", p.id, ErrClosed)
	}
	size, received := int64(len(mediaEvent)), p.resumption.count()
	if p.waiting.Load()+size > maxWaiting {
		return fmt.Errorf("peer %s: %w", p.id, ErrFlood)
	}
	e, err := signal.DecodeRaw(mediaEvent)
	if err != nil {
		return fmt.Errorf("peer %s: %w", p.id, err)
	}
	if _, ok := e.(signal.Connect); ok {
		received = 0
		p.resumption.received.Store(0)
	}
	p.waiting.Add(size)
	p.box.post(func() {
		defer p.waiting.Add(-size)
		p.resumption.handled = received
		if p.resumption.next == nil || !p.resumes(e, received) {
			p.handleEvent(e, received)
		}
	})
	return nil
}

// Close removes the peer.
func (p *Peer) Close() {
	p.room.forgetPeer(p)
	p.shut()
}

func (p *Peer) shut() {
	if p.closed.Swap(true) {
		return
	}
	p.box.post(func() {
		if p.arriving != nil {
			p.arriving.discard()
		}
		p.dropSuccessor()
		p.end(nil)
		p.send = nil
	})
}

// end ends the session; err: it crashed.
func (p *Peer) end(err error) {
	s := p.session
	if s == nil {
		return
	}
	p.session = nil
	p.resumption.end()
	s.close()
	if err != nil {
		s.member.Fail(err)
	} else {
		s.member.Leave()
	}
}

// crash ends the session of a peer that cannot go on, and nothing else.
func (p *Peer) crash(err error) {
	var panicked *run.PanicError
	if errors.As(err, &panicked) {
		p.log.Error("peer crashed", "error", err, "stack", string(panicked.Stack))
		err = ErrInternal
	} else if p.options.OneOffer != nil && p.session != nil {
		// A crash deletes the peer, and an encoder has no way to get another token.
		p.log.Warn("media connection failed", "error", err)
		p.session.lose()
		err = nil
	} else {
		p.log.Warn("peer crashed", "error", err)
	}
	p.end(err)
}

// handleEvent handles a media event. received is its number since connect.
func (p *Peer) handleEvent(e signal.Event, received uint64) {
	switch e := e.(type) {
	case signal.Connect:
		p.connect(e)
		return
	case signal.Ping:
		p.pong(e, received)
		return
	case signal.Disconnect:
		if p.end(nil); p.successor != nil {
			p.succeed()
		}
		return
	}
	if s := p.successor; s != nil && s.negotiation.version == 0 {
		if err := s.handleEvent(e); err != nil {
			s.fail(err)
		}
		return
	}
	if p.session == nil || p.session.closed {
		p.log.Debug("media event before connect", "event", fmt.Sprintf("%T", e))
		return
	}
	p.session.outdateCheckpoint()
	if err := p.session.handleEvent(e); err != nil {
		p.crash(err)
	}
}

// tell sends a media event to the client.
func (p *Peer) tell(m signal.Message) {
	text, err := signal.Encode(m)
	if err != nil {
		p.log.Warn("media event", "error", err)
		return
	}
	if !isTransient(m) {
		p.session.outdateCheckpoint()
	}
	p.tellEncoded(text)
}

func (p *Peer) tellEncoded(mediaEvent []byte) {
	if len(mediaEvent) == 0 {
		return
	}
	if p.resumption.id != "" {
		p.resumption.sent.Add(mediaEvent)
	}
	if p.send != nil {
		p.send(mediaEvent)
	}
}

// connect joins the room. A second one is ignored, unless the client offers over HTTP.
func (p *Peer) connect(e signal.Connect) {
	if p.session != nil && p.options.OneOffer == nil || p.send == nil || p.closed.Load() {
		return
	}
	metadata, err := p.metadataOf(e.Metadata)
	if err != nil {
		p.refuse(err, e.Extensions)
		return
	}
	if raw, _ := e.Metadata.(json.RawMessage); p.options.Metadata != nil && (raw == nil || string(raw) == "{}") {
		metadata = p.options.Metadata
	}
	s := newSession(p, metadata)
	s.extended, s.adaptive, s.resumes = e.Extensions, e.AdaptiveUplink, e.Resume && p.options.OneOffer == nil
	s.pool = newPool(s, e.Pool)
	s.setSelection(e.Selection)
	if p.session != nil {
		p.prepareSuccessor(s)
		return
	}
	p.join(s)
	p.countRejoin(e.Rejoin, len(s.former) > 0)
}

func (p *Peer) join(s *session) {
	if s.former = p.room.formerTracks(p.id); len(s.former) == 0 {
		s.former = slices.Clone(p.options.Former)
	}
	s.began = time.Now()
	s.dtlsClient = len(s.former) > 0 && p.options.OneOffer == nil // see rejoin
	m, err := p.room.join(s)
	if err != nil {
		p.log.Warn("peer cannot connect", "error", err)
		return
	}
	s.member = m
	p.session = s
}
