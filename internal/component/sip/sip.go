// Package sip has rooms call phones (RFC 3261): it registers with a provider, dials, and
// carries the sound both ways.
package sip

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"time"

	"github.com/emiago/sipgo"
	"github.com/emiago/sipgo/sip"

	"github.com/fjord-media/fjord/internal/component"
)

const (
	registerPeriod = 45 * time.Second // the original's
	registerLimit  = 32 * time.Second // without an answer, the component fails
	hangUpLimit    = time.Second
	defaultPort    = 5060
)

// Kind is the component type "sip".
type Kind struct{ Agent *Agent }

// Check implements component.Kind.
func (Kind) Check(o component.Options) (map[string]any, error) {
	if _, err := read(o); err != nil {
		return nil, err
	}
	given, _ := o["registrarCredentials"].(map[string]any)
	shown := maps.Clone(given)
	shown["password"] = "********" // other nodes read the properties, and Fishjam shows them as they are
	return map[string]any{"registrarCredentials": shown}, nil
}

// Reserve implements component.Caller: a call needs a UDP port.
func (Kind) Reserve() (io.Closer, error) { return openLine() }

// Run implements component.Kind: it ends with the call.
func (k Kind) Run(ctx context.Context, s *component.Seat, o component.Options) error {
	account, err := read(o)
	if err != nil {
		return err
	}
	client, cache, err := k.Agent.open()
	if err != nil {
		return err
	}
	r := registration{client: client, account: account, ip: k.Agent.IP, port: k.Agent.Port}
	if err := r.renew(ctx); err != nil {
		if ctx.Err() != nil {
			return nil
		}
		return err
	}
	s.Go("registration", func(ctx context.Context) error {
		for {
			select {
			case <-ctx.Done():
				return nil
			case <-time.After(registerPeriod):
			}
			if err := r.renew(ctx); err != nil && ctx.Err() == nil {
				return err
			}
		}
	})
	select {
	case dialed := <-s.Calls():
		c := call{seat: s, account: account, cache: cache, ip: k.Agent.IP}
		return c.make(ctx, dialed.Number, dialed.Reserved.(*line))
	case <-s.HungUp():
	case <-ctx.Done():
	}
	return nil
}

// registration tells the provider where the room is.
type registration struct {
	client  *sipgo.Client
	account account
	ip      string
	port    int
}

func (r registration) renew(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, registerLimit)
	defer cancel()
	request := sip.NewRequest(sip.REGISTER, r.account.uri(r.account.user()))
	from := &sip.FromHeader{Address: sip.Uri{Scheme: "sip", User: r.account.user(), Host: r.account.host}}
	from.Params.Add("tag", sip.GenerateTagN(16))
	request.AppendHeader(from)
	request.AppendHeader(&sip.ContactHeader{Address: sip.Uri{Scheme: "sip", User: r.account.user(), Host: r.ip, Port: r.port}})
	answer, err := r.client.Do(ctx, request, sipgo.ClientRequestRegisterBuild)
	if err == nil && (answer.StatusCode == sip.StatusUnauthorized || answer.StatusCode == sip.StatusProxyAuthRequired) {
		answer, err = r.client.DoDigestAuth(ctx, request, answer, sipgo.DigestAuth{Username: r.account.username, Password: r.account.password})
	}
	switch {
	case err != nil:
		return fmt.Errorf("register with %s: %w", r.account.host, err)
	case !answer.IsSuccess():
		return fmt.Errorf("register with %s: %d %s", r.account.host, answer.StatusCode, answer.Reason)
	}
	return nil
}

// call is the one call of a component.
type call struct {
	seat    *component.Seat
	account account
	cache   *sipgo.DialogClientCache
	ip      string
}

// make calls a number, and returns when the call is over, however that came.
func (c call) make(ctx context.Context, number string, line *line) error {
	defer line.Close()
	ringing, cancel := context.WithCancel(ctx)
	defer cancel()
	c.seat.Go("hang up", func(context.Context) error {
		select {
		case <-c.seat.HungUp():
			cancel()
		case <-ringing.Done():
		}
		return nil
	})
	dialog, err := c.cache.Invite(ringing, c.account.uri(number), line.offer(c.ip), sip.NewHeader("Content-Type", "application/sdp"))
	if err != nil {
		return c.over(ringing, err)
	}
	defer dialog.Close()
	if err := dialog.WaitAnswer(ringing, sipgo.AnswerOptions{Username: c.account.username, Password: c.account.password}); err != nil {
		return c.over(ringing, err)
	}
	if err := dialog.Ack(ctx); err != nil {
		return c.over(ringing, err)
	}
	bye := func() {
		limited, stop := context.WithTimeout(context.WithoutCancel(ctx), hangUpLimit)
		defer stop()
		if err := dialog.Bye(limited); err != nil {
			c.seat.Log().Debug("hang up", "reason", err)
		}
	}
	if err := line.answered(dialog.InviteResponse.Body()); err != nil {
		bye()
		return c.over(ringing, err)
	}
	c.seat.Log().Info("phone call begins")
	talking, stop := context.WithCancel(ringing)
	defer stop()
	if err := line.talk(talking, c.seat); err != nil {
		bye()
		return err
	}
	select {
	case <-dialog.Context().Done(): // they hung up
	case <-ringing.Done():
		bye()
	}
	c.seat.Log().Info("phone call is over")
	return nil
}

// over says why there was no call. That is no crash.
func (c call) over(ctx context.Context, err error) error {
	var refused *sipgo.ErrDialogResponse
	switch {
	case ctx.Err() != nil:
	case errors.As(err, &refused):
		c.seat.Log().Info("phone call was not answered", "status", refused.Res.StatusCode, "reason", refused.Res.Reason)
	default:
		c.seat.Log().Warn("phone call failed", "reason", err)
	}
	return nil
}
