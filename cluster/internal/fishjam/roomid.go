package fishjam

import (
	"encoding/hex"
	"strings"

	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/node/etf"
)

// RoutedID is a new room id on a node, as the main branch makes them to route requests: a UUID v4 without its first group, and
// the hexadecimal node name.
func RoutedID(node string) room.ID {
	_, rest, _ := strings.Cut(string(room.NewID()), "-")
	return room.ID(rest + "-" + hex.EncodeToString([]byte(node)))
}

// NodeOfID is the owner that a routed id names.
func NodeOfID(id room.ID) (string, bool) {
	i := strings.LastIndexByte(string(id), '-')
	last := string(id)[i+1:]
	if last == "" || strings.ToLower(last) != last {
		return "", false
	}
	name, err := hex.DecodeString(last)
	if err != nil || !etf.Atom(name).Valid() {
		return "", false
	}
	return string(name), true
}
