package sfu

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"net/netip"
	"slices"
	"sync/atomic"
	"time"

	"golang.org/x/time/rate"

	"github.com/fjord-media/fjord/internal/base/logx"
	"github.com/fjord-media/fjord/internal/base/run"
	"github.com/fjord-media/fjord/internal/rules/budget"
	"github.com/fjord-media/fjord/sfu/internal/dialect"
	"github.com/fjord-media/fjord/sfu/internal/forward"
	"github.com/fjord-media/fjord/sfu/internal/mailbox"
	"github.com/fjord-media/fjord/sfu/internal/turn"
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
	// Dialect is the signaling protocol of the client. Empty is that of Fishjam's media events.
	Dialect string
	// ClientAddr is where the client's signaling comes from; zero: unknown. A client on the Internet gets no private address that follows a public one.
	ClientAddr netip.Addr
	// Entered is when the peer first connected to the room; zero: now. It gets no earlier message.
	Entered time.Time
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
	box     mailbox.Mailbox[rosterNotice]
	closed  atomic.Bool
	waiting atomic.Int64 // bytes of media events that are not obeyed yet
	meter   forward.Meter
	dialect dialect.Dialect
	budget  budget.Client

	firstEventLimit time.Duration             // constant like dialect, whereas the mailbox may replace options
	firstEventDue   atomic.Pointer[time.Time] // of a websocket that has replaced another; nil once it has arrived

	retired bool      // guarded by room.mu
	entered time.Time // constant; see PeerOptions.Entered
	returns bool      // constant; it has entered with an earlier connection

	// of the mailbox's goroutine
	session       *session  // nil: not connected
	arriving      *arrival  // until Attach; see arrival.go
	successor     *session  // see successor.go
	sessionlessAt time.Time // when the peer was added, or its last session ended
	rules         Rules
	limiter       *rate.Limiter // bytes of messages, and of the metadata in joins and offers
	complaints    logx.Quota
}

// newPeer returns a peer that needs useDialect.
func newPeer(r *Room, o PeerOptions) *Peer {
	p := &Peer{id: o.ID, room: r, options: o, log: r.log.With("peer_id", o.ID), rules: Rules{Permissions: DefaultPermissions()}, limiter: newByteLimiter()}
	p.budget = r.engine.Budgets.Client(r.id, o.ID)
	p.entered, p.sessionlessAt = o.Entered, time.Now()
	p.returns = !o.Entered.IsZero()
	if !p.returns || p.entered.After(p.sessionlessAt) { // another node's clock may be ahead
		p.entered = p.sessionlessAt
	}
	p.box.Runner, p.box.Name, p.box.Failed = &r.runner, "peer "+o.ID, p.crash
	return p
}

// useDialect comes once, before the peer's mailbox runs anything that needs a dialect.
func (p *Peer) useDialect(name string) (err error) {
	factory := p.room.engine.dialects[name]
	if factory == nil {
		return fmt.Errorf("peer %s: this node does not have the dialect %.32q", p.id, name)
	}
	p.options.Dialect, p.firstEventLimit = name, firstEventLimit(name)
	p.dialect, err = factory(dialectPeer{p})
	return err
}

// ID is the peer's name.
func (p *Peer) ID() string { return p.id }

// Silence is how long no packet of the client has arrived, to within half a second.
func (p *Peer) Silence() time.Duration { return p.meter.Silence() }

// LastPacket is when the client's last authenticated packet arrived, or zero if none has. It lags by
// up to half a second, and still works after Close.
func (p *Peer) LastPacket() time.Time {
	at := p.meter.LastPacket()
	if at == 0 {
		return time.Time{}
	}
	return time.Now().Add(time.Duration(at - p.room.engine.socket.Now()))
}

// Attach says that the client's socket has joined: media events for it go to
// send, which must not block. The session of an earlier socket ends.
func (p *Peer) Attach(send func(mediaEvent []byte)) {
	p.box.Post(func() {
		p.dropSuccessor()
		p.end(nil)
		if !p.closed.Load() {
			p.dialect.Attach(send)
		}
		if a := p.arriving; a != nil && !p.closed.Load() {
			p.arriving = nil
			a.arrive()
		}
		if checkpoint := p.options.Checkpoint; checkpoint != nil && p.options.Checkpoints != nil && !p.closed.Load() {
			p.options.Checkpoint = nil
			if err := p.recoverFrom(checkpoint); err != nil {
				p.log.Warn("the peer's connection cannot continue here, so it must join again", "error", err)
			}
		}
	})
}

// Detach says that the socket is gone. As in the original the peer's media
// ends with it: a client that comes back begins anew.
func (p *Peer) Detach() {
	p.box.Post(func() {
		p.dropSuccessor()
		p.end(nil)
		p.dialect.Attach(nil)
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
	p.firstEventDue.Store(nil)
	size := int64(len(mediaEvent))
	if p.waiting.Load()+size > maxWaiting {
		p.dialect.Skip()
		return fmt.Errorf("peer %s: %w", p.id, ErrFlood)
	}
	handle, err := p.dialect.Receive(mediaEvent)
	if err != nil {
		return fmt.Errorf("peer %s: %w", p.id, err)
	}
	p.waiting.Add(size)
	p.box.Post(func() {
		defer p.waiting.Add(-size)
		handle()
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
	p.box.Post(func() {
		if p.arriving != nil {
			p.arriving.discard()
		}
		p.dropSuccessor()
		p.end(nil)
		p.dialect.Attach(nil)
	})
}

// end ends the session; err: it crashed.
func (p *Peer) end(err error) {
	s := p.session
	if s == nil {
		return
	}
	p.session, p.sessionlessAt = nil, time.Now()
	s.close()
	if err != nil {
		s.member.Fail(err)
	} else {
		s.member.Leave()
	}
}

// crash ends the session of a peer that cannot go on, and nothing else.
func (p *Peer) crash(err error) {
	if panicked, ok := errors.AsType[*run.PanicError](err); ok {
		p.log.Error("peer crashed", "error", err, "stack", string(panicked.Stack))
		err = ErrInternal
	} else if p.session != nil && p.session.join.Lost != nil {
		// A crash deletes the peer, and an encoder has no way to get another token.
		p.log.Warn("media connection failed", "error", err)
		p.session.lose()
		err = nil
	} else if errors.Is(err, context.DeadlineExceeded) {
		p.log.Warn("media connection timed out", "error", err)
		p.SetLeaveReason(reasonConnectionLost)
	} else {
		p.log.Warn("peer crashed", "error", err)
	}
	p.end(err)
}

// Quality is that of all the peer's media so far. It still works after Close.
func (p *Peer) Quality() Quality { return p.meter.Quality() }

// Resumable reports whether the peer's session may continue on another websocket.
func (p *Peer) Resumable() bool { return p.dialect.Resumable() }

// Reattach is Attach for a client that may resume its session; its first event decides that. With
// nil, the peer has no websocket for now. Until the client resumes, its events are kept.
func (p *Peer) Reattach(send func(mediaEvent []byte)) {
	if send != nil {
		p.firstEventDue.Store(new(time.Now().Add(p.firstEventLimit)))
	}
	p.box.Post(p.dialect.Reattach(send))
}

// connect joins the room. A second join is ignored, unless the client has no socket.
func (p *Peer) connect(j dialect.Join) error {
	if p.session != nil && j.Lost == nil || p.closed.Load() {
		return dialect.ErrNotJoined
	}
	metadata, err := p.metadataOf(j.Metadata)
	if err != nil {
		p.complain(err)
		return err
	}
	if raw, _ := j.Metadata.(json.RawMessage); p.options.Metadata != nil && (raw == nil || string(raw) == "{}") {
		metadata = p.options.Metadata
	}
	s := newSession(p, j, turn.Credentials{})
	s.metadata = metadata
	if p.session != nil {
		p.prepareSuccessor(s)
		return nil
	}
	keptTracks, err := p.join(s)
	p.countRejoin(j.Rejoin.Cause, j.Rejoin.Detail, keptTracks)
	return err
}

// join makes a session the peer's current one. keptTracks says that its previous one had tracks.
func (p *Peer) join(s *session) (keptTracks bool, err error) {
	former := p.room.formerTracks(p.id)
	if len(former) == 0 {
		former = slices.Clone(p.options.Former)
	}
	keptTracks = len(former) > 0
	if s.join.Interrupted || s.join.Rejoins && keptTracks {
		s.connection.StartHandshake(s.join.HasGCM)
	}
	m, err := p.room.join(s)
	if err != nil {
		p.log.Warn("peer cannot connect", "error", err)
		return keptTracks, dialect.ErrNotJoined
	}
	s.member, p.session = m, s
	s.connection.Publisher().Join(publisher{m}, former)
	return keptTracks, nil
}

// newTrack makes a track of the peer that is not published yet.
func (p *Peer) newTrack(c TrackConfig) *Track {
	return p.room.engine.media.NewTrack(p.id, c, false, p.room.addForwarded)
}
