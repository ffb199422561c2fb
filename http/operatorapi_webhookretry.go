package httpapi

import (
	"context"
	"net/http"
	"net/url"

	"github.com/gin-gonic/gin"

	"github.com/fjord-media/fjord/internal/state/nodes"
)

// WebhookRetry is the response of POST /webhooks/retry.
type WebhookRetry struct {
	Waiting      int             `json:"waiting"` // 0 reveals a mistyped receiver
	MissingNodes []nodes.Missing `json:"missingNodes"`
}

// WebhookRetrier ends the backoff of a receiver on all nodes, or with "" that of every receiver.
type WebhookRetrier func(ctx context.Context, origin string) WebhookRetry

// retryWebhooks is POST /webhooks/retry.
func (a *operatorAPI) retryWebhooks(c *gin.Context) {
	given, _ := paramsOf(c.Request).get("receiver")
	origin, _ := given.(string)
	if given != nil && !isWebhookOrigin(origin) { // not echoed, because a full URL may be secret
		writeError(c.Writer, http.StatusBadRequest, "Expected receiver to be an origin without a path, such as https://example.com:8443")
		return
	}
	writeJSON(c.Writer, http.StatusOK, data{a.RetryWebhooks(c.Request.Context(), origin)})
}

func isWebhookOrigin(text string) bool {
	u, err := url.Parse(text)
	return err == nil && (u.Scheme == "http" || u.Scheme == "https") && u.Host != "" && text == (&url.URL{Scheme: u.Scheme, Host: u.Host}).String()
}
