package fishjam

import (
	"github.com/fjord-media/fjord/internal/rules/roomattr"
	"github.com/fjord-media/fjord/node/etf"
	"github.com/fjord-media/fjord/room"
)

// Both have a JSON object of strings.
const (
	funSetAttributes  = "set_room_attributes"
	keyRoomAttributes = etf.Atom("fjord_room_attributes") // in the config of a creation, and in a state
)

func withAttributes(text room.Attributes, m etf.Map) etf.Map {
	if text == "" {
		return m
	}
	return append(m, etf.MapEntry{Key: keyRoomAttributes, Value: []byte(text)})
}

func attributesOf(m etf.Map) room.Attributes {
	text, _ := field(m, keyRoomAttributes).([]byte)
	return room.Attributes(text)
}

func parseSetAttributes(_ string, args []etf.Term) (room.Action, error) {
	text, isText := args[0].([]byte)
	if !isText || len(text) > room.MaxRequestBytes {
		return nil, errBadArgument
	}
	changes := roomattr.Decode(room.Attributes(text))
	return room.SetAttributes{Changes: changes}, require(changes != nil || len(text) == 0)
}
