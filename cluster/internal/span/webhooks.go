package span

import (
	"context"
	"time"

	"github.com/fjord-media/fjord/cluster/internal/outbox"
	"github.com/fjord-media/fjord/cluster/internal/replica"
	"github.com/fjord-media/fjord/room"
)

// Webhooks posts events; *httpapi.Webhooks is one. No method blocks.
type Webhooks interface {
	// Prepare encodes an event. It reports false for one of which receivers are not told.
	Prepare(url string, e room.Event) (room.Webhook, bool)
	// Send queues a webhook, or reports false. No attempt begins after ctx has ended. done is called on
	// another goroutine when the webhook is delivered or given up.
	Send(ctx context.Context, w room.Webhook, done func()) bool
}

// webhookGrace is how long a node that stops waits for its receivers. What is on its way after that
// comes twice.
const webhookGrace = 300 * time.Millisecond

func (s *Service) addWebhook(n replica.Notification) {
	if n.To&replica.Webhook == 0 || n.Webhook == "" {
		return
	}
	if w, ok := s.opts.Webhooks.Prepare(n.Webhook, n.Event); ok {
		s.outbox.Add(w, n.Doubted)
	}
}

// HeldWebhooks counts the webhooks that the outbox holds back.
func (s *Service) HeldWebhooks() int { return locked(s, s.outbox.Held) }

// leaveWebhooks decides who sends the rest when this node stops: a node that stays, or else this one.
func (s *Service) leaveWebhooks() {
	s.watchMembers(time.Now())
	for _, m := range s.members.heard {
		if !m.Draining {
			s.stopDelivering()
			return
		}
	}
	s.outbox.Detach()
}

// outboxWorld is the Service as its outbox sees it. s.mu is held.
type outboxWorld struct {
	world
	delivering context.Context
}

func (w outboxWorld) Health(n replica.Node) outbox.Health {
	switch _, heard := w.members.heard[n]; {
	case heard || n == w.opts.Self:
		return outbox.Up
	case !w.replica.Lost(n) && !w.members.justLost(n):
		return outbox.Indirect
	case w.Dead(n):
		return outbox.Dead
	}
	return outbox.Suspected
}

func (w outboxWorld) Rank() (rank int) {
	for n := range w.members.heard {
		if n < w.opts.Self {
			rank++
		}
	}
	return rank
}

func (w outboxWorld) Send(to replica.Node, m outbox.Message) {
	w.links.send(envelope{Outbox: &m}, to.Name())
}

func (w outboxWorld) Broadcast(m outbox.Message) {
	w.links.send(envelope{Outbox: &m}, w.members.linked()...)
}

func (w outboxWorld) Deliver(e outbox.Entry) bool {
	return w.opts.Webhooks.Send(w.delivering, e.Webhook, func() {
		w.mu.Lock()
		defer w.mu.Unlock()
		w.outbox.Done(e)
	})
}
