package fishjam

import (
	"context"
	"encoding/json"
	"errors"

	"github.com/fjord-media/fjord/internal/rules/admit"
	"github.com/fjord-media/fjord/node"
	"github.com/fjord-media/fjord/node/etf"
	"github.com/fjord-media/fjord/room"
)

const (
	funHost    = "host_command"            // an admit.Command as JSON
	keyMeeting = etf.Atom("fjord_meeting") // an admit.Meeting as JSON
	keyWaiting = etf.Atom("fjord_waiting")
)

func (c RoomClient) host(ctx context.Context, id room.ID, command admit.Command) error {
	if !c.on.Fjord {
		return admit.ErrNoHostTools
	}
	text, _ := json.Marshal(command) // only strings and integers
	err := c.client.do(ctx, c.on, moduleFjord, funHost, []byte(id), []byte{}, text)
	if errors.Is(err, node.ErrUndef) {
		return admit.ErrNoHostTools
	}
	return err
}

func parseHostAction(_ string, args []etf.Term) (room.Action, error) {
	var a room.HostAction
	text, _ := args[0].([]byte)
	if len(text) > room.MaxRequestBytes || json.Unmarshal(text, &a.Command) != nil {
		return nil, errBadArgument
	}
	if !a.Command.Valid() {
		return nil, admit.ErrNoHostTools
	}
	return a, nil
}

func withMeeting(m admit.Meeting, state etf.Map) etf.Map {
	if m.IsZero() {
		return state
	}
	text, _ := json.Marshal(m) // only strings and integers
	return append(state, etf.MapEntry{Key: keyMeeting, Value: text})
}

func parseMeeting(state etf.Map) (m admit.Meeting) {
	text, _ := field(state, keyMeeting).([]byte)
	_ = json.Unmarshal(text, &m) // most rooms have none
	return m
}
