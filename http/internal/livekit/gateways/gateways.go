// Package gateways serves the List methods of LiveKit's SIP service. Fjord refuses
// the methods that create such resources, so the lists are empty. Applications read them when they start.
package gateways

import (
	"context"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/emptypb"

	"github.com/fjord-media/fjord/http/internal/livekit/auth"
	"github.com/fjord-media/fjord/http/internal/livekit/twirp"
	"github.com/fjord-media/fjord/internal/livekit/lkpb"
)

// Register adds the methods to a mux.
func Register(mux *twirp.Mux[auth.Claims]) {
	handleSIP(mux, "ListSIPTrunk", &lkpb.ListSIPTrunkResponse{})
	handleSIP(mux, "ListSIPInboundTrunk", &lkpb.ListSIPInboundTrunkResponse{})
	handleSIP(mux, "ListSIPOutboundTrunk", &lkpb.ListSIPOutboundTrunkResponse{})
	handleSIP(mux, "ListSIPDispatchRule", &lkpb.ListSIPDispatchRuleResponse{})
}

// handleSIP ignores the request, which has only filters.
func handleSIP(mux *twirp.Mux[auth.Claims], method string, empty proto.Message) {
	twirp.Handle(mux, "livekit.SIP/"+method, func(_ context.Context, c auth.Claims, _ *emptypb.Empty) (proto.Message, error) {
		if !c.SIP.Admin {
			return nil, twirp.NeedsGrant("sip.admin")
		}
		return empty, nil
	})
}
