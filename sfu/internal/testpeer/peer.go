package testpeer

import (
	"log/slog"
	"sync"
	"testing"

	"github.com/fjord-media/fjord/sfu/internal/connection"
	"github.com/fjord-media/fjord/sfu/internal/dialect"
	"github.com/fjord-media/fjord/sfu/internal/forward"
	"github.com/fjord-media/fjord/sfu/internal/subscription"
)

// Peer implements dialect.Peer. The test's goroutine is its mailbox.
type Peer struct {
	Node *connection.Node
	// Given is the result of Options.
	Given dialect.Options
	// Others are the tracks that the room has when the peer joins.
	Others []*forward.Track
	// Refusal makes Join fail.
	Refusal error

	// Session is the newest one. A Join that finds it running makes a successor.
	Session *Session
	// Failures has the causes of CountFailure.
	Failures []string
	// Retired counts the calls of Retire.
	Retired int
	// LeaveReason is that of SetLeaveReason.
	LeaveReason string

	mu     sync.Mutex
	posted []func()
}

// New returns the peer "self", on a node of its own.
func New(t testing.TB) *Peer {
	t.Helper()
	log := slog.New(slog.DiscardHandler)
	return &Peer{Node: newNode(t, log), Given: dialect.Options{ID: "self", Log: log}}
}

// NewTrack makes a track without packets, in "opus" or a video codec.
func (p *Peer) NewTrack(owner, id, codec string) *forward.Track {
	c := forward.TrackConfig{ID: id, Kind: forward.Video, Codec: codec, ClockRate: 90000}
	if codec == "opus" {
		c.Kind = forward.Audio
		c.ClockRate = 48000
	}
	return p.Node.Media.NewTrack(owner, c, false, func(int) {})
}

// Options implements dialect.Peer.
func (p *Peer) Options() dialect.Options { return p.Given }

// Join implements dialect.Peer. As in package sfu, Successor comes at once and Joined later, with Run.
func (p *Peer) Join(j dialect.Join) error {
	if p.Refusal != nil {
		return p.Refusal
	}
	successor := p.Client() != nil
	s := p.Begin(j)
	admitted := s.policy.Admit(p.Others)
	if successor {
		s.Client.Room(dialect.Successor{})
		return nil
	}
	s.connection.Publisher().Join(s, nil)
	s.Post(func() {
		s.Client.Room(dialect.Joined{})
		if len(admitted) > 0 && !s.Ended {
			s.Client.Subscription(subscription.NegotiationNeeded{})
		}
	})
	return nil
}

// Client implements dialect.Peer.
func (p *Peer) Client() dialect.Client {
	if p.Session == nil || p.Session.Ended {
		return nil
	}
	return p.Session.Client
}

// Leave implements dialect.Peer.
func (p *Peer) Leave() {
	if p.Client() != nil {
		p.Session.Fail(nil)
	}
}

// SetLeaveReason implements dialect.Peer.
func (p *Peer) SetLeaveReason(reason string) { p.LeaveReason = reason }

// Retire implements dialect.Peer.
func (p *Peer) Retire() {
	p.Retired++
	p.Leave()
}

// CountFailure implements dialect.Peer.
func (p *Peer) CountFailure(cause, _ string) { p.Failures = append(p.Failures, cause) }

func (p *Peer) post(fn func()) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.posted = append(p.posted, fn)
}

// Run empties the mailbox.
func (p *Peer) Run() {
	for {
		p.mu.Lock()
		posted := p.posted
		p.posted = nil
		p.mu.Unlock()
		if len(posted) == 0 {
			return
		}
		for _, fn := range posted {
			fn()
		}
	}
}
