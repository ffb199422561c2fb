package sockets

import (
	"unicode/utf8"

	"github.com/coder/websocket"

	"github.com/fjord-media/fjord/internal/room"
)

// Close codes of RFC 6455 §7.4.1, and of its registry.
const (
	closeNormal    = 1000
	closeGoingAway = 1001
	closeProtocol  = 1002 // frames that RFC 6455 forbids
	closeRefused   = 1003 // the kind of data cannot be accepted
	closeInvalid   = 1007
	closePolicy    = 1008
	closeInternal  = 1011
	closeRestart   = 1012
	closeTryLater  = 1013
)

// disconnectOf classifies the error that ends the reading of a peer's socket. Browsers send 1001 for
// a closed tab, and no code for a plain close().
func disconnectOf(err error) room.Disconnect {
	if code := websocket.CloseStatus(err); code == closeNormal || code == closeGoingAway || code == websocket.StatusNoStatusRcvd {
		return room.Left
	}
	return room.ConnectionLost
}

// maxReason is what fits into a close frame, in bytes.
const maxReason = 123

// closeReason cuts a reason so that it fits and stays text.
func closeReason(s string) string {
	if len(s) <= maxReason {
		return s
	}
	s = s[:maxReason]
	for len(s) > 0 && !utf8.ValidString(s) {
		s = s[:len(s)-1]
	}
	return s
}
