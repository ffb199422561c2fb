package delivery

import (
	"context"
	"encoding/json"

	httpapi "github.com/fjord-media/fjord/http"
	"github.com/fjord-media/fjord/internal/state/nodes"
)

// questionRetryWebhooks takes a receiver's origin as a JSON string, and returns how many webhooks waited.
const questionRetryWebhooks = "retry_webhooks"

// RetryWebhooks is an httpapi.WebhookRetrier.
func (s *Service) RetryWebhooks(ctx context.Context, origin string) httpapi.WebhookRetry {
	waiting := s.retryOwnWebhooks(origin)
	args, _ := json.Marshal(origin) // a string always encodes
	counts, missing := nodes.Gather[int](ctx, s.opts.Nodes, questionRetryWebhooks, args, "the node's release cannot retry on request")
	for _, n := range counts {
		waiting += n
	}
	return httpapi.WebhookRetry{Waiting: waiting, MissingNodes: missing}
}

func (s *Service) serveWebhookRetry(_ context.Context, args []byte) ([]byte, error) {
	var origin string
	if err := json.Unmarshal(args, &origin); err != nil {
		return nil, err
	}
	return json.Marshal(s.retryOwnWebhooks(origin))
}

func (s *Service) retryOwnWebhooks(origin string) (waiting int) {
	for _, b := range s.Hooks.Backlogs() {
		if origin == "" || b.Origin == origin {
			waiting += b.Waiting
		}
	}
	s.Hooks.Retry(origin)
	return waiting
}
