package tunnel

import (
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/fjord-media/fjord/internal/base/run"
	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/rules/admit"
)

// socketEnd is the room as the node with the websocket sees it.
type socketEnd struct {
	service  *Service
	id, node string
	room     room.ID
	sink     room.PeerSink
	silence  *time.Timer
	ended    sync.Once

	mu      sync.Mutex
	sent    sync.Cond // signalled when next was taken, and when sending ends
	next    [][]byte
	queued  int // bytes in next
	sending bool
}

// Join is room.Service's for a room on another node.
func (s *Service) Join(ctx context.Context, node string, id room.ID, peer string, sink room.PeerSink) (room.PeerSession, error) {
	e := &socketEnd{service: s, id: string(room.NewID()), node: node, room: id, sink: sink}
	e.sent.L = &e.mu
	e.silence = run.Timer(silenceLimit, run.EndNode, e.lose)
	s.mu.Lock()
	s.sockets[e.id] = e // events may overtake the response
	s.mu.Unlock()
	client := room.ClientOf(sink)
	open := opening{
		From: s.options.Self, Room: id, Peer: peer, Ticket: admit.TicketOf(sink),
		ClientID: client.ID, Dialect: client.Dialect, Agent: client.Agent, ResumeGrace: client.ResumeGrace, ClientAddr: client.Addr,
		Details: client.Details, SignedBy: client.SignedBy,
	}
	r, err := s.ask(ctx, node, message{ID: e.id, Open: &open})
	for _, known := range refusals {
		if r.Refused == known.Error() {
			err = fmt.Errorf("room %s on %s: %w", id, node, known)
		}
	}
	if err != nil {
		e.end(nil)
		e.silence.Stop()
		return nil, err
	}
	return e, nil
}

// end forgets the tunnel, and closes the websocket unless c is nil. Only the first call counts.
func (e *socketEnd) end(c *closing) (first bool) {
	e.ended.Do(func() {
		first = true
		e.service.mu.Lock()
		delete(e.service.sockets, e.id)
		e.service.mu.Unlock()
		if c != nil {
			e.sink.Close(c.Code, c.Reason)
		}
	})
	return first
}

func (e *socketEnd) lose() { e.end(&closing{closeRestart, reasonLost}) }

func (e *socketEnd) receive(ctx context.Context, m message) response {
	e.silence.Reset(silenceLimit)
	for _, event := range m.Events {
		e.sink.Send(event)
	}
	if m.Close != nil {
		e.end(m.Close)
	}
	return response{Answers: m.Probe && room.Answers(ctx, e.sink)}
}

// Receive implements room.PeerSession. What arrives during a request shares the next one, so that
// an agent's 50 messages a second do not depend on the round-trip time.
func (e *socketEnd) Receive(mediaEvent []byte) {
	e.mu.Lock()
	defer e.mu.Unlock()
	for e.sending && (e.queued >= maxBatchBytes || len(e.next) >= maxBatch) {
		e.sent.Wait()
	}
	e.next, e.queued = append(e.next, mediaEvent), e.queued+len(mediaEvent)
	if e.sending = e.sending || e.service.options.Group.Go("tunnel", e.send); !e.sending {
		e.next, e.queued = nil, 0 // the node stops
	}
}

// send runs until nothing is queued.
func (e *socketEnd) send(ctx context.Context) error {
	for {
		e.mu.Lock()
		events := e.next
		e.next, e.queued, e.sending = nil, 0, len(events) > 0
		e.sent.Broadcast()
		e.mu.Unlock()
		if len(events) == 0 {
			return nil
		}
		err := e.service.options.Group.Try("tunnel", func() error {
			_, err := e.service.ask(ctx, e.node, message{ID: e.id, ToRoom: true, Events: events})
			return err
		})
		if err != nil {
			e.lose()
		}
	}
}

// Gone implements room.PeerSession. If the request fails, the room's next heartbeat does too.
func (e *socketEnd) Gone(reason error) {
	e.mu.Lock()
	for e.sending {
		e.sent.Wait()
	}
	e.mu.Unlock()
	if e.silence.Stop(); e.end(nil) {
		_, _ = e.service.ask(context.Background(), e.node, message{ID: e.id, ToRoom: true, Close: &closing{Reason: string(room.DisconnectOf(reason))}})
	}
}
