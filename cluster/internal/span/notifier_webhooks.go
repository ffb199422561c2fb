package span

import (
	"context"
	"time"

	"github.com/fjord-media/fjord/cluster/internal/replica"
	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/rooms/roomrecord"
)

// Webhooks posts events; *httpapi.Webhooks is one. No method blocks.
type Webhooks interface {
	// Prepare logs and encodes an event, whose URL may be empty. It reports false for one without a webhook.
	Prepare(url string, e room.Event) (room.Webhook, bool)
	// PrepareTranslated returns the webhooks in other formats, for which it follows all events.
	PrepareTranslated(e room.Event, in room.Room, send bool) []room.Webhook
	// Follow queues a webhook, or reports false. No attempt begins after ctx has ended. report is called on
	// another goroutine, the last time when the webhook is delivered or given up.
	Follow(ctx context.Context, w room.Webhook, report func(room.WebhookState)) bool
	// Note takes the state of a webhook that another node sends.
	Note(room.Webhook, room.WebhookState)

	closer
}

// closer sends the closing events that earlier runs have not sent. Its methods are called with s.mu held.
type closer interface {
	// Expired takes the rooms that the disk had, but that are no longer persistent.
	Expired([]room.ID)
	// Precede comes before an event that this node reports. since is replica.Replica.Since.
	Precede(e room.Event, since time.Time)
	// Stopped says that a node which stays has the rooms, or with last that all connections are closed.
	Stopped(last bool)
	// Interrupted is called instead of Stopped if rooms or connections may lack their closing events.
	Interrupted()
}

// webhookGrace is how long a node that stops waits for its receivers. What is on its way after that
// comes twice.
const webhookGrace = 300 * time.Millisecond

func translated(hooks Webhooks, n replica.Notification) []room.Webhook {
	if n.To&roomrecord.Listeners == 0 {
		return nil
	}
	in := room.Room{ID: n.Event.Room(), Attributes: n.Attributes}
	for _, c := range n.Components {
		in.Components = append(in.Components, room.Component{ID: c.ID, Type: c.Config.Type})
	}
	return hooks.PrepareTranslated(n.Event, in, n.To&roomrecord.Webhook != 0)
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
