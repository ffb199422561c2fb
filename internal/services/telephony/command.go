package telephony

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"slices"
	"strings"

	"github.com/fjord-media/fjord/internal/component"
	"github.com/fjord-media/fjord/internal/component/sip"
	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/rules/roomerr"
	"github.com/fjord-media/fjord/internal/state/nodes"
)

const commandRequest = "phone_calls"

// The states of a Transfer.
const (
	TransferPending   = "pending"
	TransferSucceeded = "succeeded"
	TransferFailed    = "failed"
)

// Transfer is the state of a call's latest transfer. It is never changed in place.
type Transfer struct {
	State     string `json:"state"`
	SIPStatus int    `json:"sipStatus,omitempty"`
	Detail    string `json:"detail,omitempty"`
}

// Referral is a request for a transfer. Its JSON is that of REST.
type Referral struct {
	To             string            `json:"to"`
	Headers        map[string]string `json:"headers"`
	RingingSeconds float64           `json:"ringingSeconds"`
}

// Command selects calls, and changes them in at most one way. It goes between nodes as JSON.
type Command struct {
	// ID selects one call, also an ended one. Room and Identity select a running one, and nothing selects all those.
	ID       string  `json:",omitempty"`
	Room     room.ID `json:",omitempty"`
	Identity string  `json:",omitempty"`

	HangUp   bool      `json:",omitempty"`
	Digits   *string   `json:",omitempty"`
	Transfer *Referral `json:",omitempty"`
}

type commandResponse struct {
	Calls       []Call
	Code, Cause string `json:",omitempty"`
}

// add notes a call, and the result of its command.
func (r *commandResponse) add(c Call, err error) {
	if declared, ok := errors.AsType[*roomerr.Error](err); ok {
		r.Code = declared.Code
	}
	if r.Calls = append(r.Calls, c); err != nil {
		r.Cause = err.Error()
	}
}

// err is the error that add has noted, or nil.
func (r commandResponse) err() error {
	if declared := roomerr.ByCode(r.Code); declared != nil {
		return remoteError{r.Cause, declared}
	} else if r.Cause != "" {
		return errors.New(r.Cause)
	}
	return nil
}

// remoteError is a declared error with the text that it had on the node of the call.
type remoteError struct {
	text     string
	declared error
}

func (e remoteError) Error() string { return e.text }
func (e remoteError) Unwrap() error { return e.declared }

// Calls lists the running calls of the nodes that respond, by id.
func (s *Service) Calls(ctx context.Context) []Call {
	calls := append([]Call{}, s.apply(Command{}).Calls...)
	responses, _ := s.askOthers(ctx, Command{})
	for _, r := range responses {
		calls = append(calls, r.Calls...)
	}
	slices.SortFunc(calls, func(a, b Call) int { return cmp.Compare(a.ID, b.ID) })
	return calls
}

// Do runs a command for one call, on the node that has it.
func (s *Service) Do(ctx context.Context, c Command) (Call, error) {
	if c.ID == "" && c.Identity == "" {
		return Call{}, ErrNoCall
	}
	responses, silent := []commandResponse{s.apply(c)}, []string(nil)
	if len(responses[0].Calls) == 0 {
		responses, silent = s.askOthers(ctx, c)
	}
	for _, r := range responses {
		if err := r.err(); err != nil {
			return Call{}, err
		} else if len(r.Calls) > 0 {
			return r.Calls[0], nil
		}
	}
	return Call{}, unlessSilent(ErrNoCall, silent)
}

func (s *Service) askOthers(ctx context.Context, c Command) (responses []commandResponse, silent []string) {
	args, _ := json.Marshal(c) // plain data
	responses, missing := nodes.Gather[commandResponse](ctx, s.options.Records.Nodes, commandRequest, args, "")
	return responses, nodes.Unreachable(nodes.WithoutDown(missing))
}

func (s *Service) serveCommand(_ context.Context, args []byte) ([]byte, error) {
	var c Command
	if err := json.Unmarshal(args, &c); err != nil {
		return nil, err
	}
	return json.Marshal(s.apply(c))
}

func (s *Service) selected(command Command) (calls []*call) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for id, c := range s.calls {
		status := c.read()
		named := command.Identity == "" || status.Room == command.Room && status.Identity == command.Identity
		if id == command.ID || command.ID == "" && named && status.State != component.CallEnded {
			calls = append(calls, c)
		}
	}
	return calls
}

func (s *Service) apply(command Command) (r commandResponse) {
	for _, c := range s.selected(command) {
		var err error
		switch {
		case command.HangUp:
			c.hangUp()
		case command.Digits != nil:
			err = cmp.Or(sip.CheckDigits(*command.Digits), c.press(*command.Digits))
		case command.Transfer != nil:
			err = c.transfer(*command.Transfer)
		}
		r.add(c.read(), err)
	}
	return r
}

func (c *call) transfer(r Referral) (err error) {
	var previous *Transfer
	c.change(func(s *Call) {
		if previous = s.Transfer; s.State != component.CallAnswered || previous != nil && previous.State == TransferPending {
			err = ErrNotInUse
		} else {
			s.Transfer = &Transfer{State: TransferPending}
		}
	})
	if err != nil {
		return err
	}
	if err = c.phone.Transfer(r.To, r.Headers, min(cmp.Or(seconds(r.RingingSeconds), DefaultRinging), MaxRinging), c.transferred); err != nil {
		c.change(func(s *Call) { s.Transfer = previous })
		return invalid("%v", err)
	}
	return nil
}

func (c *call) transferred(result sip.TransferResult) {
	t := &Transfer{State: TransferSucceeded}
	if result.Err != nil {
		t = &Transfer{TransferFailed, result.SIPStatus, strings.ToValidUTF8(result.Err.Error(), "?")}
		c.log.Info("the transfer of a call has failed", "reason", result.Err)
	}
	c.change(func(s *Call) { s.Transfer = t })
}
