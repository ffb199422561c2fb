package delivery

import (
	"context"
	"time"

	httpapi "github.com/fjord-media/fjord/http"
	"github.com/fjord-media/fjord/internal/room"
)

// spanningWebhooks adds the methods with which spanning rooms order the closing events of earlier runs.
type spanningWebhooks struct {
	*httpapi.Webhooks
	*previousRun
}

// Package span finds these methods by type assertions to its closer, translator and follower.
var _ interface {
	Expired([]room.ID)
	Precede(e room.Event, since time.Time)
	Stopped(last bool)
	PrepareTranslated(e room.Event, in room.Room, send bool) []room.Webhook
	Follow(ctx context.Context, w room.Webhook, report func(room.WebhookState)) bool
	Note(room.Webhook, room.WebhookState)
} = spanningWebhooks{}
