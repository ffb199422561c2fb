package httpapi

import (
	"context"
	"net/http"
	"net/url"

	"github.com/gin-gonic/gin"

	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/state/nodes"
)

// WebhookRetry is the response of POST /webhooks/retry and /webhooks/give_up.
type WebhookRetry struct {
	Waiting      int             `json:"waiting"` // 0 reveals a mistyped receiver
	MissingNodes []nodes.Missing `json:"missingNodes"`
}

// WebhookRetrier ends the backoff of a receiver on all nodes, or with "" that of every receiver.
type WebhookRetrier func(ctx context.Context, origin string) WebhookRetry

// WebhookAbandoner gives up, on all nodes, what waits for a receiver: that of one room, or with "" of all.
type WebhookAbandoner func(ctx context.Context, origin string, id room.ID) WebhookRetry

const wrongReceiver = "Expected receiver to be an origin without a path, such as https://example.com:8443"

// retryWebhooks is POST /webhooks/retry.
func (a *operatorAPI) retryWebhooks(c *gin.Context) {
	given, _ := paramsOf(c.Request).get("receiver")
	origin, _ := given.(string)
	if given != nil && !isWebhookOrigin(origin) { // not echoed, because a full URL may be secret
		writeError(c.Writer, http.StatusBadRequest, wrongReceiver)
		return
	}
	writeJSON(c.Writer, http.StatusOK, data{a.RetryWebhooks(c.Request.Context(), origin)})
}

// giveUpWebhooks is POST /webhooks/give_up. It refuses a room that is null or empty, because a script whose
// variable is unset would otherwise give up those of all rooms.
func (a *operatorAPI) giveUpWebhooks(c *gin.Context) {
	receiver, _ := paramsOf(c.Request).get("receiver")
	origin, _ := receiver.(string)
	given, hasRoom := paramsOf(c.Request).get("roomId")
	name, _ := given.(string)

	switch {
	case !isWebhookOrigin(origin):
		writeError(c.Writer, http.StatusBadRequest, wrongReceiver)
	case !hasRoom:
		writeJSON(c.Writer, http.StatusOK, data{a.GiveUpWebhooks(c.Request.Context(), origin, "")})
	case name == "":
		writeError(c.Writer, http.StatusBadRequest, "Expected roomId to be a room's id, got: "+inspect(given))
	default:
		writeJSON(c.Writer, http.StatusOK, data{a.GiveUpWebhooks(c.Request.Context(), origin, room.Resolve(name))})
	}
}

func isWebhookOrigin(text string) bool {
	u, err := url.Parse(text)
	return err == nil && (u.Scheme == "http" || u.Scheme == "https") && u.Host != "" && text == (&url.URL{Scheme: u.Scheme, Host: u.Host}).String()
}
