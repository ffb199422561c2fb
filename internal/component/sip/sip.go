// Package sip connects rooms with phones (RFC 3261): it registers with a provider, dials, takes calls,
// and carries the audio both ways.
//
// The Agent owns the sockets, and runs one exchange for each registration and call. A call
// configures its line, whose goroutines belong to the component.
package sip

import (
	"context"
	"io"
	"maps"

	"github.com/fjord-media/fjord/internal/component"
)

// Kind is the component type "sip".
type Kind struct{ Agent *Agent }

type options struct {
	Registrar   registrarOption `json:"registrarCredentials"`
	CallerID    string          `json:"callerId"`
	Transport   string          `json:"transport"`
	Fingerprint string          `json:"certificateFingerprint"`
	Register    *bool           `json:"register"` // nil: true
}

type registrarOption struct{ Address, Username, Password string }

// Check implements component.Kind.
func (Kind) Check(given component.Options) (map[string]any, error) {
	o := component.Decode(given, options{})
	if _, err := read(o); err != nil {
		return nil, err
	}

	// Other nodes read the properties, and Fishjam shows them as they are.
	shown := map[string]any{"address": o.Registrar.Address, "username": o.Registrar.Username, "password": "********"}
	properties := map[string]any{"registrarCredentials": shown, "callerId": o.CallerID, "transport": o.Transport}
	maps.DeleteFunc(properties, func(_ string, value any) bool { return value == "" }) // without them the properties are Fishjam's
	if o.Register != nil {
		properties["register"] = *o.Register
	}
	return properties, nil
}

// Reserve implements component.Caller: a call needs two UDP ports.
func (k Kind) Reserve() (io.Closer, error) { return k.Agent.openLine() }

// Run implements component.Kind: it ends with the call.
func (k Kind) Run(ctx context.Context, s *component.Seat, given component.Options) error {
	s.ReportLostCall()
	if given.LacksSecret() { // a registrar may ban the address that tries a wrong password
		return awaitEnd(ctx, s, given.SecretProblem())
	}

	o := component.Decode(given, options{})
	account, err := read(o)
	if err != nil {
		return err
	}
	p, err := k.Agent.acquire(account)
	if err != nil {
		return err
	}
	defer p.release()
	var calls <-chan component.Call // a call waits for the registration
	for ready := p.ready; ; {
		select {
		case <-ready:
			if p.err != nil { // also without a call, so that GET /call has the cause
				s.SetCall(component.CallStatus{State: component.CallEnded, Reason: component.CallFailed, Detail: p.err.Error()})
				return p.err
			}
			ready, calls = nil, s.Calls()
		case dialed := <-calls:
			callerID, _ := component.PhoneNumber(o.CallerID) // it is valid or absent
			return runCall(ctx, s, p, dialed, callerID)
		case <-s.HungUp():
			return nil
		case <-ctx.Done():
			return nil
		}
	}
}

// runCall returns when the call has ended here. The agent ends it at the far side.
func runCall(ctx context.Context, s *component.Seat, p *provider, dialed component.Call, callerID string) error {
	l := dialed.Reserved.(*line)
	defer l.Close()
	ctx, hangUp := context.WithCancel(ctx)
	defer hangUp()
	states := make(chan component.CallStatus, 3)
	if err := p.call(ctx, dialed.Number, callerID, l, func(status component.CallStatus) { states <- status }); err != nil {
		return err
	}
	s.AcceptDTMF(l.sendDTMF)
	defer l.sendReport(true)
	for negotiated := l.negotiated; ; {
		select {
		case <-negotiated:
			negotiated = nil
			if err := l.connect(ctx, s, ""); err != nil {
				return err
			}
			l.listen(ctx, s.Go)
		case status := <-states:
			if ctx.Err() != nil { // the signaling only knows that this end hung up
				return nil
			}
			if s.SetCall(status); status.State == component.CallEnded {
				return nil
			}
		case <-s.HungUp():
			return nil
		case <-ctx.Done():
			return nil
		}
	}
}

// awaitEnd is Run for a phone that cannot call. A request for a call ends it, with the cause.
func awaitEnd(ctx context.Context, s *component.Seat, cause error) error {
	select {
	case dialed := <-s.Calls():
		_ = dialed.Reserved.Close()
		s.SetCall(component.CallStatus{State: component.CallEnded, Reason: component.CallFailed, Detail: cause.Error()})
		return cause
	case <-s.HungUp():
	case <-ctx.Done():
	}
	return nil
}
