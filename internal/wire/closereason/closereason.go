// Package closereason has the texts with which a server closes a peer's websocket, where other code acts on them.
// Clients and other nodes compare these texts, so none may change.
package closereason

import "strings"

// The texts. Removed and Moved may have more behind them.
const (
	Removed     = "Peer removed"
	RoomStopped = "Room stopped"
	Moved       = "Moved"
	NodeLost    = "Node lost, connect again"
	Restart     = "Server restarts, connect again"
	KeyRevoked  = "invalid token: its key is revoked"
	TimedOut    = "Connection timed out, connect again"
)

// maxLength is what fits into a close frame.
const maxLength = 123

// MovedTo is the text by which Fjord's client learns another address. With none, it uses those that it has.
func MovedTo(address string) string {
	if text := Moved + ", connect to " + address; address != "" && len(text) <= maxLength {
		return text
	}
	return Moved + ", connect again"
}

// Of returns the constant that a text begins with, or "" if there is none.
func Of(text string) string {
	for _, reason := range []string{Removed, RoomStopped, Moved, NodeLost, Restart, KeyRevoked, TimedOut} {
		if strings.HasPrefix(text, reason) {
			return reason
		}
	}
	return ""
}
