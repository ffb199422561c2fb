package span

import (
	"context"
	"time"

	"github.com/fjord-media/fjord/cluster/internal/replica"
	"github.com/fjord-media/fjord/internal/rooms/roomrecord"
	"github.com/fjord-media/fjord/room"
)

// Webhooks posts events; *httpapi.Webhooks is one. No method blocks.
type Webhooks interface {
	// Prepare logs and encodes an event, whose URL may be empty. It reports false for one without a webhook.
	Prepare(url string, e room.Event) (room.Webhook, bool)
	// Send queues a webhook, or reports false. No attempt begins after ctx has ended. done is called on
	// another goroutine when the webhook is delivered or given up.
	Send(ctx context.Context, w room.Webhook, done func()) bool
}

// webhookGrace is how long a node that stops waits for its receivers. What is on its way after that
// comes twice.
const webhookGrace = 300 * time.Millisecond

// translator is what Webhooks may have besides: further webhooks, for which it follows all events.
type translator interface {
	PrepareTranslated(e room.Event, in room.Room, send bool) []room.Webhook
}

// follower is what Webhooks may have besides: reports of a webhook that is not done yet.
type follower interface {
	Follow(ctx context.Context, w room.Webhook, report func(room.WebhookState)) bool
	Note(room.Webhook, room.WebhookState)
}

func translated(hooks Webhooks, n replica.Notification) []room.Webhook {
	t, ok := hooks.(translator)
	if !ok || n.To&roomrecord.Listeners == 0 {
		return nil
	}
	in := room.Room{ID: n.Event.Room(), Attributes: n.Attributes}
	for _, c := range n.Components {
		in.Components = append(in.Components, room.Component{ID: c.ID, Type: c.Config.Type})
	}
	return t.PrepareTranslated(n.Event, in, n.To&roomrecord.Webhook != 0)
}

func (s *notifier) addWebhook(n replica.Notification) {
	for _, w := range translated(s.opts.Webhooks, n) {
		s.outbox.Add(w)
	}
	if n.To&roomrecord.Webhook == 0 {
		return
	}
	if w, ok := s.opts.Webhooks.Prepare(n.Webhook, n.Event); ok && w.URL != "" {
		s.outbox.Add(w)
	}
}

// OutboxIDs returns the ids of the webhooks that the outbox of some node has.
func (s *notifier) OutboxIDs() map[string]bool { return locked(s.shared, s.outbox.IDs) }

// leaveWebhooks decides who sends the rest when this node stops: a node that stays, or else this one.
func (s *notifier) leaveWebhooks() {
	for _, m := range s.members.heard {
		if !m.Draining {
			s.stopDelivering()
			return
		}
	}
	s.outbox.Detach()
}
