package tunnel

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/rules/admit"
)

// roomEnd is the websocket as the room's node sees it.
type roomEnd struct {
	service *Service
	id      string
	opening
	session room.PeerSession
	wake    chan struct{}

	mu     sync.Mutex
	next   message
	queued int // bytes in next
	gone   bool
}

func (s *Service) accept(ctx context.Context, id string, o opening) (response, error) {
	e := &roomEnd{service: s, id: id, opening: o, wake: make(chan struct{}, 1)}
	session, err := s.options.Join(ctx, o.Room, o.Peer, e)
	for _, known := range refusals {
		if errors.Is(err, known) {
			return response{Refused: known.Error()}, nil
		}
	}
	if err != nil {
		return response{}, err
	}
	e.session = session
	s.mu.Lock()
	s.peers[id] = e
	s.mu.Unlock()
	if !s.options.Group.GoOwned("tunnel", e.end, func(ctx context.Context) error { e.end(e.run(ctx)); return nil }) {
		e.end(room.ErrDraining)
		return response{}, room.ErrDraining
	}
	return response{}, nil
}

func (e *roomEnd) end(err error) {
	e.service.mu.Lock()
	delete(e.service.peers, e.id)
	e.service.mu.Unlock()
	reason := room.ConnectionLost
	if err != nil {
		reason = room.NodeLost
	}
	e.session.Gone(reason)
}

// run sends what the room has queued, until either side ends.
func (e *roomEnd) run(ctx context.Context) error {
	heartbeat := time.NewTicker(heartbeatPeriod)
	defer heartbeat.Stop()
	for {
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-e.wake:
		case <-heartbeat.C:
		}
		e.mu.Lock()
		m, gone := e.next, e.gone
		e.next, e.queued = message{}, 0
		e.mu.Unlock()
		if m.ID = e.id; gone {
			return nil
		}
		if _, err := e.service.ask(ctx, e.From, m); err != nil || m.Close != nil {
			return err
		}
	}
}

// change edits what run sends next.
func (e *roomEnd) change(edit func()) {
	e.mu.Lock()
	defer e.mu.Unlock()
	edit()
	select {
	case e.wake <- struct{}{}:
	default:
	}
}

func (e *roomEnd) receive(m message) {
	for _, event := range m.Events {
		e.session.Receive(event)
	}
	if m.Close != nil {
		e.session.Gone(room.Disconnect(m.Close.Reason))
		e.change(func() { e.gone = true })
	}
}

// Send implements room.PeerSink.
func (e *roomEnd) Send(mediaEvent []byte) {
	e.change(func() {
		if e.queued += len(mediaEvent); e.queued > maxQueued {
			e.next = message{Close: &closing{closeRestart, reasonLost}}
		} else {
			e.next.Events = append(e.next.Events, mediaEvent)
		}
	})
}

// Close implements room.PeerSink.
func (e *roomEnd) Close(code int, reason string) {
	e.change(func() { e.next.Close = &closing{code, reason} })
}

// Answers implements room.Prober.
func (e *roomEnd) Answers(ctx context.Context) bool {
	select {
	case e.service.probes <- struct{}{}:
		defer func() { <-e.service.probes }()
	case <-ctx.Done():
		return true
	}
	r, _ := e.service.ask(ctx, e.From, message{ID: e.id, Probe: true}) // an unreachable client does not answer
	return r.Answers
}

// Ticket is for admit.TicketOf.
func (e *roomEnd) Ticket() admit.Ticket { return e.opening.Ticket }

// Client implements room.ClientSink.
func (e *roomEnd) Client() room.Client {
	return room.Client{Dialect: e.Dialect, ID: e.ClientID, Agent: e.Agent, ResumeGrace: e.ResumeGrace, Addr: e.ClientAddr, Details: e.Details, SignedBy: e.SignedBy}
}
