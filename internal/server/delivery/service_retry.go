package delivery

import (
	"context"
	"encoding/json"
	"errors"

	httpapi "github.com/fjord-media/fjord/http"
	"github.com/fjord-media/fjord/internal/base/tally"
	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/state/nodes"
)

const (
	// questionBacklog takes a backlogRequest, and returns the tally.Set of the webhooks that waited.
	questionBacklog = "webhook_backlog"

	// 0.10.0 knows only these, which return how many webhooks waited. The first takes a receiver's origin
	// as a JSON string, and the second a backlogRequest.
	questionRetryWebhooks  = "retry_webhooks"
	questionGiveUpWebhooks = "give_up_webhooks"
)

// backlogRequest retries what waits for an origin, or gives it up.
type backlogRequest struct {
	Origin string  `json:"origin"`
	Room   room.ID `json:"room"` // only with GiveUp
	GiveUp bool    `json:"giveUp,omitzero"`
}

// RetryWebhooks is an httpapi.WebhookRetrier.
func (s *Service) RetryWebhooks(ctx context.Context, origin string) httpapi.WebhookRetry {
	return s.applyEverywhere(ctx, backlogRequest{Origin: origin}, questionRetryWebhooks, origin)
}

// GiveUpWebhooks is an httpapi.WebhookAbandoner.
func (s *Service) GiveUpWebhooks(ctx context.Context, origin string, id room.ID) httpapi.WebhookRetry {
	r := backlogRequest{Origin: origin, Room: id, GiveUp: true}
	return s.applyEverywhere(ctx, r, questionGiveUpWebhooks, r)
}

// applyEverywhere counts a webhook once, however many nodes have queued it. A node that does not know
// questionBacklog gets the older request, and adds its number.
func (s *Service) applyEverywhere(ctx context.Context, r backlogRequest, older string, olderRequest any) httpapi.WebhookRetry {
	args, _ := json.Marshal(r)                 // it has only strings and a boolean
	olderArgs, _ := json.Marshal(olderRequest) // the same
	own := s.apply(r)
	sets, missing := nodes.Gather[tally.Set](ctx, s.opts.Nodes, questionBacklog, args, "the node's release does not know the request")

	result := httpapi.WebhookRetry{Waiting: tally.Union(append(sets, own)...).Len(), MissingNodes: []nodes.Missing{}}
	for _, m := range missing {
		if m.Code == nodes.CodeUnsupported {
			n, err := nodes.Call[int](ctx, s.opts.Nodes, m.Node, older, olderArgs)
			if err == nil {
				result.Waiting += n
				continue
			}
			if !errors.Is(err, nodes.ErrUnsupported) {
				m.Code, m.Reason = nodes.CodeUnreachable, err.Error()
			}
		}
		result.MissingNodes = append(result.MissingNodes, m)
	}
	return result
}

// apply returns the webhooks that waited on this node.
func (s *Service) apply(r backlogRequest) tally.Set {
	if r.GiveUp {
		return s.Hooks.GiveUp(r.Origin, r.Room)
	}

	var waiting []tally.Set
	for _, b := range s.Hooks.Backlogs() {
		if r.Origin == "" || b.Origin == r.Origin {
			waiting = append(waiting, b.Waiting)
		}
	}
	s.Hooks.Retry(r.Origin)
	return tally.Union(waiting...)
}

func (s *Service) serveBacklog(_ context.Context, args []byte) ([]byte, error) {
	var r backlogRequest
	if err := json.Unmarshal(args, &r); err != nil {
		return nil, err
	}
	return json.Marshal(s.apply(r))
}

func (s *Service) serveWebhookRetry(_ context.Context, args []byte) ([]byte, error) {
	var r backlogRequest
	if err := json.Unmarshal(args, &r.Origin); err != nil {
		return nil, err
	}
	return json.Marshal(s.apply(r).Len())
}

func (s *Service) serveGiveUp(_ context.Context, args []byte) ([]byte, error) {
	r := backlogRequest{GiveUp: true}
	if err := json.Unmarshal(args, &r); err != nil {
		return nil, err
	}
	return json.Marshal(s.apply(r).Len())
}
