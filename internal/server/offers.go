package server

import (
	"context"
	"encoding/json"
	"slices"

	"github.com/fjord-media/fjord/http/token"
	"github.com/fjord-media/fjord/internal/config"
	"github.com/fjord-media/fjord/internal/state/nodes"
)

// questionEndOffer has a node end the WHIP or WHEP session of an offerSession. The answer is whether
// it had one.
const questionEndOffer = "end_offer"

type offerSession struct {
	token.Claims
	Session string
}

// endOfferElsewhere serves a DELETE that a load balancer has sent to another node than the POST.
// It asks all nodes: this one may not have heard yet where a new session is.
func (s *server) endOfferElsewhere(ctx context.Context, peer token.Claims, session string) bool {
	if s.cfg.RoomRouting != config.RoutingSpanning {
		return false
	}
	args, _ := json.Marshal(offerSession{peer, session}) // three strings
	return slices.ContainsFunc(s.nodes.AskAll(ctx, questionEndOffer, args), func(a nodes.Reply) bool { return string(a.Body) == "true" })
}

func (s *server) answerEndOffer(_ context.Context, args []byte) ([]byte, error) {
	var peer offerSession
	if err := json.Unmarshal(args, &peer); err != nil {
		return nil, err
	}
	return json.Marshal(s.offers.EndSession(peer.Claims, peer.Session))
}
