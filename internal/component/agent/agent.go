// Package agent is the media of a peer that exchanges PCM over a websocket instead of using
// WebRTC. Its messages are those of proto/agent.proto.
package agent

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"maps"
	"math"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/fjord-media/fjord/internal/base/logx"
	"github.com/fjord-media/fjord/internal/base/run"
	"github.com/fjord-media/fjord/internal/component"
	"github.com/fjord-media/fjord/internal/wire/agentwire"
	pb "github.com/fjord-media/fjord/proto"
	"github.com/fjord-media/fjord/sfu"
)

// Room is the media of a room.
type Room interface{ AddEndpoint(sfu.Endpoint) error }

// Options describe an agent.
type Options struct {
	ID         string
	SampleRate int    // of the audio that it receives
	Dialect    string // see agentwire.Dialect
	Metadata   any
	Logger     *slog.Logger
}

// Agent is an sfu.Endpoint for as long as one websocket is open.
type Agent struct {
	room         Room
	options      Options
	tasks        *run.Group
	send         func([]byte) // set before the first task starts
	member       atomic.Pointer[sfu.Member]
	budget       budget
	audience     audience
	socketClosed atomic.Bool

	// mu is held during calls of the room, so Notify must not take it.
	mu         sync.Mutex
	rules      sfu.Rules
	players    map[string]*player // by track id
	removed    []string           // ids of the last removed tracks
	complaints logx.Quota

	remoteMu sync.Mutex
	remote   []*sfu.Track  // audio of the other endpoints
	changed  chan struct{} // has a value when remote or rules have changed
}

// New makes an agent that joins the room with Attach.
func New(room Room, o Options) *Agent {
	if o.Logger == nil {
		o.Logger = slog.New(slog.DiscardHandler)
	}
	o.Logger = o.Logger.With("peer_id", o.ID)
	return &Agent{
		room: room, options: o, tasks: run.NewGroup(context.Background(), "agent "+o.ID, o.Logger),
		audience: audience{listeners: map[string]bool{}},
		rules:    sfu.Rules{Permissions: sfu.DefaultPermissions()}, players: map[string]*player{}, changed: make(chan struct{}, 1),
	}
}

// Attach joins the room. send takes each AgentResponse, on any goroutine, and must not block.
func (a *Agent) Attach(send func([]byte)) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.send = func(message []byte) {
		if !a.socketClosed.Load() {
			send(message)
		}
	}
	if !a.start("subscriptions", a.followTracks) {
		return // closed
	}
	if err := a.room.AddEndpoint(a); err != nil {
		a.options.Logger.Warn("agent cannot connect", "error", err)
	}
}

// Detach is Close: an agent has no media without its websocket.
func (a *Agent) Detach() { a.Close() }

// PlayOut says that the agent has closed its websocket. It reports whether audio is still playing.
func (a *Agent) PlayOut() bool {
	a.socketClosed.Store(true)
	a.mu.Lock()
	defer a.mu.Unlock()
	for _, p := range a.players {
		if p.busy() {
			return true
		}
	}
	return false
}

// StopPlayback drops the queued audio, and reports how far each track was played. Close must follow.
func (a *Agent) StopPlayback() {
	a.mu.Lock()
	defer a.mu.Unlock()
	for _, p := range a.players {
		p.stop()
	}
}

// Retire has clients keep an agent that moves, and its tracks, for its next websocket. Close must follow.
func (a *Agent) Retire() {
	if m := a.member.Load(); m != nil && agentwire.Moves.In(a.options.Dialect) {
		m.Retire()
	}
}

// Close leaves the room and drops the queued audio. It may be called again.
func (a *Agent) Close() {
	a.StopPlayback()
	a.mu.Lock()
	defer a.mu.Unlock()
	a.tasks.Stop()
	if m := a.member.Load(); m != nil {
		m.Leave()
	}
}

// Silence is asked after the websocket was lost. No media can arrive then.
func (a *Agent) Silence() time.Duration { return math.MaxInt64 }

// SetRules replaces the rules. Those that are set before Attach hold from the start.
func (a *Agent) SetRules(r sfu.Rules) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.rules = r
	wake(a.changed)
	m := a.member.Load()
	if m == nil {
		return
	}
	m.UpdateIdentity(r.Identity)
	for _, p := range a.players {
		if err := p.enforce(m, r); err != nil && !errors.Is(err, sfu.ErrClosed) {
			a.options.Logger.Warn("track not published", "error", err)
		}
	}
}

// start runs a task whose failure crashes this peer only. It reports false after Close.
func (a *Agent) start(name string, task func(context.Context) error) bool {
	return a.tasks.Go(name, func(ctx context.Context) error {
		err := run.Try(name, func() error { return task(ctx) })
		if m := a.member.Load(); err != nil && m != nil {
			m.Fail(sfu.ErrInternal)
		}
		return err
	})
}

// Info implements sfu.Endpoint; Attach holds a.mu. The published SDKs ignore the tracks of endpoints
// whose type they do not know, so an agent has the type of a peer.
func (a *Agent) Info() sfu.EndpointInfo {
	return sfu.EndpointInfo{ID: a.options.ID, Type: sfu.TypeWebRTC, Metadata: a.options.Metadata, Identity: a.rules.Identity}
}

// Notify implements sfu.Endpoint.
func (a *Agent) Notify(n sfu.Notice) {
	switch n := n.(type) {
	case sfu.Joined:
		a.member.Store(n.Member)
		for _, o := range n.Others {
			a.audience.add(o.EndpointInfo)
			a.reportParticipant(pb.AgentResponse_Participant_STATE_PRESENT, o.EndpointInfo)
			a.changeRemote(o.Tracks, nil)
		}
	case sfu.EndpointAdded:
		a.audience.add(n.Endpoint)
		a.reportParticipant(pb.AgentResponse_Participant_STATE_JOINED, n.Endpoint)
	case sfu.EndpointUpdated:
		a.reportParticipant(pb.AgentResponse_Participant_STATE_UPDATED, n.Endpoint)
	case sfu.TracksPublished:
		a.changeRemote(n.Tracks, nil)
	case sfu.AudienceChanged:
		wake(a.changed)
	case sfu.TracksUnpublished:
		a.changeRemote(nil, n.Tracks)
	case sfu.EndpointRemoved:
		a.audience.remove(n.ID)
		a.reportParticipant(pb.AgentResponse_Participant_STATE_LEFT, sfu.EndpointInfo{ID: n.ID})
		a.changeRemote(nil, n.Tracks)
	}
}

// Evicted implements sfu.Endpoint.
func (a *Agent) Evicted(error) { a.tasks.Stop() }

func (a *Agent) changeRemote(added, removed []*sfu.Track) {
	a.remoteMu.Lock()
	defer a.remoteMu.Unlock()
	a.remote = slices.DeleteFunc(append(a.remote, added...), func(t *sfu.Track) bool {
		return t.Kind() != sfu.Audio || slices.Contains(removed, t)
	})
	wake(a.changed)
}

// wanted are the tracks that the agent is to receive. It logs each refusal that is not in logged,
// and keeps that up to date.
func (a *Agent) wanted(logged map[*sfu.Track]bool) (_ []*sfu.Track, permitted func(*sfu.Track) bool) {
	a.mu.Lock()
	rules := a.rules
	a.mu.Unlock()
	a.remoteMu.Lock()
	remote := slices.Clone(a.remote)
	a.remoteMu.Unlock()
	rules.Identity.Subject = cmp.Or(rules.Identity.Subject, a.options.ID)
	maps.DeleteFunc(logged, func(t *sfu.Track, _ bool) bool { return !slices.Contains(remote, t) })
	unrestricted := sfu.Rules{Permissions: sfu.DefaultPermissions(), Identity: rules.Identity}
	for _, t := range remote {
		if !unrestricted.Receives(t) && !logged[t] {
			logged[t] = true
			a.options.Logger.Warn("track not sent to the agent: it is encrypted end to end, or its publisher does not allow the agent",
				"endpoint_id", t.Owner(), "track_id", t.ID(), "encrypted", t.Config().Encrypted)
		}
	}
	return slices.DeleteFunc(remote, func(t *sfu.Track) bool { return !rules.Receives(t) }), rules.Receives
}

// followTracks runs a decoder for each wanted track.
func (a *Agent) followTracks(ctx context.Context) error {
	var readers component.Readers
	refused := map[*sfu.Track]bool{}
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-a.changed:
		}
		wanted, permitted := a.wanted(refused)
		readers.Follow(wanted, permitted, a.receive)
	}
}

func wake(c chan struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}
