package delivery

import (
	"context"
	"encoding/json"

	httpapi "github.com/fjord-media/fjord/http"
	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/state/nodes"
)

// questionRetryWebhooks takes a receiver's origin as a JSON string, and returns how many webhooks waited.
const questionRetryWebhooks = "retry_webhooks"

// RetryWebhooks is an httpapi.WebhookRetrier.
func (s *Service) RetryWebhooks(ctx context.Context, origin string) httpapi.WebhookRetry {
	return s.addOthers(ctx, s.retryOwnWebhooks(origin), questionRetryWebhooks, origin)
}

// addOthers sends a request to the other nodes, and adds their counts to this one's.
func (s *Service) addOthers(ctx context.Context, waiting int, question string, request any) httpapi.WebhookRetry {
	args, _ := json.Marshal(request) // it has only strings
	counts, missing := nodes.Gather[int](ctx, s.opts.Nodes, question, args, "the node's release does not know the request")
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

// questionGiveUpWebhooks takes a giveUp, and returns how many webhooks waited.
const questionGiveUpWebhooks = "give_up_webhooks"

type giveUp struct {
	Origin string  `json:"origin"`
	Room   room.ID `json:"room"`
}

// GiveUpWebhooks is an httpapi.WebhookAbandoner.
func (s *Service) GiveUpWebhooks(ctx context.Context, origin string, id room.ID) httpapi.WebhookRetry {
	return s.addOthers(ctx, s.Hooks.GiveUp(origin, id), questionGiveUpWebhooks, giveUp{origin, id})
}

func (s *Service) serveGiveUp(_ context.Context, args []byte) ([]byte, error) {
	var r giveUp
	if err := json.Unmarshal(args, &r); err != nil {
		return nil, err
	}
	return json.Marshal(s.Hooks.GiveUp(r.Origin, r.Room))
}
