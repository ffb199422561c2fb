package room

// Disconnect is the reason why a peer's connection ended. It is an error, so that PeerSession.Gone
// can take it.
type Disconnect string

// The reasons; docs/guides/webhooks.md describes them.
const (
	Left           Disconnect = "left"
	ConnectionLost Disconnect = "connection_lost"
	Removed        Disconnect = "removed"
	Replaced       Disconnect = "replaced"
	RoomEnded      Disconnect = "room_ended"
	NodeLost       Disconnect = "node_lost"
	Crashed        Disconnect = "crashed"
	// MovedOut is a leave at the backend's request, for another room.
	MovedOut Disconnect = "moved_out"
	// Moved ends only the report of a connection, which continues on another node.
	Moved Disconnect = "moved"
	// UnknownReason is for a connection whose end came without a reason.
	UnknownReason Disconnect = "unknown"
)

func (d Disconnect) Error() string { return string(d) }

// IsLeave reports whether the session has ended on purpose, so that nothing waits for its client to reconnect.
func (d Disconnect) IsLeave() bool { return d == Left || d == MovedOut }

// ReasonOf is why the connection ended that an event reports, or empty.
func ReasonOf(e Event) Disconnect {
	switch e := e.(type) {
	case PeerDisconnected:
		return e.Reason
	case PeerDeleted:
		return e.Reason
	}
	return ""
}
