package fishjam

import (
	"context"
	"errors"
	"fmt"

	"github.com/fjord-media/fjord/node"
	"github.com/fjord-media/fjord/node/etf"
	"github.com/fjord-media/fjord/room"
)

// Functions of module fjord. Each takes the ids of room and component first.
const (
	funCallStatus = "call_status" // -> {ok, Map}
	funSendDTMF   = "send_dtmf"   // Digits
)

const atomCallStateChanged = etf.Atom("call_state_changed")

// Call reads the state of a SIP component's call.
func (c RoomClient) Call(ctx context.Context, id room.ID, component string) (room.CallStatus, error) {
	status, err := get(ctx, c.client, c.on, parseCallStatus, moduleFjord, funCallStatus, []byte(id), []byte(component))
	return status, phonesError(err)
}

// SendDTMF queues digits for a phone.
func (c RoomClient) SendDTMF(ctx context.Context, id room.ID, component, digits string) error {
	return phonesError(c.client.do(ctx, c.on, moduleFjord, funSendDTMF, []byte(id), []byte(component), []byte(digits)))
}

func phonesError(err error) error {
	if errors.Is(err, node.ErrUndef) {
		return room.ErrNoPhones
	}
	return err
}

func phoneOperations() []operation {
	return []operation{
		{funCallStatus, 2, nil, func(ctx context.Context, s *roomServer, id room.ID, args []etf.Term) (etf.Term, error) {
			name, ok := args[0].([]byte)
			if !ok {
				return nil, errBadArgument
			}
			status, err := room.PhonesOf(s.rooms()).Call(ctx, id, string(name))
			return okTerm(CallStatusTerm(status)), err
		}},
		{funSendDTMF, 3, nil, onName(func(ctx context.Context, s *roomServer, id room.ID, name string, args []etf.Term) error {
			digits, _ := args[1].([]byte)
			return room.PhonesOf(s.rooms()).SendDTMF(ctx, id, name, string(digits))
		})},
	}
}

// CallStatusTerm is the state of a call as a map with atom keys. A field without a value is nil.
func CallStatusTerm(status room.CallStatus) etf.Map {
	field := func(key etf.Atom, value etf.Term, set bool) etf.MapEntry {
		if !set {
			value = atomNil
		}
		return etf.MapEntry{Key: key, Value: value}
	}
	return etf.Map{
		field("state", etf.Atom(status.State), true),
		field("phone_number", []byte(status.PhoneNumber), status.PhoneNumber != ""),
		field("reason", etf.Atom(status.Reason), status.Reason != ""),
		field("sip_status", int64(status.SIPStatus), status.SIPStatus != 0),
		field("detail", []byte(status.Detail), status.Detail != ""),
	}
}

func parseCallStatus(t etf.Term) (room.CallStatus, error) {
	m, _ := t.(etf.Map)
	text := func(key etf.Atom) string { s, _ := termJSON(field(m, key)).(string); return s }
	code, _ := field(m, "sip_status").(int64)
	status := room.CallStatus{State: text("state"), PhoneNumber: text("phone_number"), Reason: text("reason"), SIPStatus: int(code), Detail: text("detail")}
	if status.State == "" {
		return status, fmt.Errorf("call: %w: no state", ErrTerm)
	}
	return status, nil
}
