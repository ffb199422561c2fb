// Package phones serves LiveKit's SIP service, as an adapter over package telephony.
package phones

import (
	"context"
	"errors"
	"slices"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/fjord-media/fjord/http/internal/livekit/auth"
	"github.com/fjord-media/fjord/http/internal/livekit/twirp"
	"github.com/fjord-media/fjord/internal/component"
	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/rules/admit"
	"github.com/fjord-media/fjord/internal/services/telephony"
)

// API has the methods.
type API struct {
	Service    *telephony.Service // nil: phone calls are off
	AutoCreate bool
}

// Register adds the methods to a mux. They take only FJ_LIVEKIT_KEYS, because trunks are shared, and rules have PINs.
func (a API) Register(mux *twirp.Mux[auth.Claims]) {
	list(a, mux, "ListSIPTrunk", a.listTrunks)
	list(a, mux, "ListSIPInboundTrunk", a.listInbound)
	list(a, mux, "ListSIPOutboundTrunk", a.listOutbound)
	list(a, mux, "ListSIPDispatchRule", a.listRules)
	handle(a, mux, "CreateSIPInboundTrunk", twirp.ServerChange, a.createInbound)
	handle(a, mux, "UpdateSIPInboundTrunk", twirp.ServerChange, a.updateInbound)
	handle(a, mux, "CreateSIPOutboundTrunk", twirp.ServerChange, a.createOutbound)
	handle(a, mux, "UpdateSIPOutboundTrunk", twirp.ServerChange, a.updateOutbound)
	handle(a, mux, "GetSIPInboundTrunk", twirp.ServerRead, a.getInbound)
	handle(a, mux, "GetSIPOutboundTrunk", twirp.ServerRead, a.getOutbound)
	handle(a, mux, "DeleteSIPTrunk", twirp.ServerChange, a.deleteTrunk)
	handle(a, mux, "CreateSIPDispatchRule", twirp.ServerChange, a.createRule)
	handle(a, mux, "UpdateSIPDispatchRule", twirp.ServerChange, a.updateRule)
	handle(a, mux, "DeleteSIPDispatchRule", twirp.ServerChange, a.deleteRule)
	const limit = telephony.MaxRinging + 15*time.Second
	twirp.HandleWithin(mux, "livekit.SIP/CreateSIPParticipant", twirp.ServerChange, limit, a.dial)
	twirp.HandleWithin(mux, "livekit.SIP/TransferSIPParticipant", twirp.ServerChange, limit, a.transfer)
}

// list responds with no items while calls are off, because applications list when they start.
func list[In, Out proto.Message](a API, mux *twirp.Mux[auth.Claims], name string, call func(context.Context, In) Out) {
	twirp.Handle(mux, "livekit.SIP/"+name, twirp.ServerRead, func(ctx context.Context, c auth.Claims, in In) (out Out, err error) {
		switch {
		case !c.SIP.Admin:
			return out, twirp.NeedsGrant("sip.admin")
		case a.Service == nil:
			out, _ = out.ProtoReflect().New().Interface().(Out)
			return out, nil
		}
		return call(ctx, in), nil
	})
}

func handle[In, Out proto.Message](a API, mux *twirp.Mux[auth.Claims], name string, rule twirp.Rule, call func(context.Context, In) (Out, error)) {
	twirp.Handle(mux, "livekit.SIP/"+name, rule, func(ctx context.Context, c auth.Claims, in In) (out Out, err error) {
		if err = a.check(c.SIP.Admin, "sip.admin"); err == nil {
			out, err = call(ctx, in)
		}
		return out, translate(err)
	})
}

func (a API) check(granted bool, grant string) error {
	switch {
	case !granted:
		return twirp.NeedsGrant(grant)
	case a.Service == nil:
		return translate(telephony.ErrOff)
	}
	return nil
}

func translate(err error) error {
	for code, known := range map[twirp.Code][]error{
		twirp.InvalidArgument:    {telephony.ErrInvalid},
		twirp.NotFound:           {telephony.ErrNoTrunk, telephony.ErrNoRule, telephony.ErrNoCall},
		twirp.FailedPrecondition: {telephony.ErrOff, telephony.ErrNotInUse, admit.ErrNoDialect, room.ErrPeersDisabled, room.ErrIdentityTaken, room.ErrTokenRevoked},
		twirp.ResourceExhausted:  {component.ErrCallLimit, room.ErrPeerLimit},
	} {
		if slices.ContainsFunc(known, func(target error) bool { return errors.Is(err, target) }) {
			return twirp.Errorf(code, "%v", err)
		}
	}
	return err
}
