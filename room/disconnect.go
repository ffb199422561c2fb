package room

import (
	"errors"
	"time"

	"github.com/fjord-media/fjord/internal/actor"
)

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
	// Moved ends only the report of a connection, which continues on another node.
	Moved Disconnect = "moved"
	// UnknownReason is for a connection that passed through a node of release 1528153.
	UnknownReason Disconnect = "unknown"
)

func (d Disconnect) Error() string { return string(d) }

// DisconnectOf classifies the argument of PeerSession.Gone.
func DisconnectOf(err error) Disconnect {
	if d, ok := errors.AsType[Disconnect](err); ok {
		return d
	}
	if err == nil {
		return Left
	}
	return ConnectionLost
}

// EndReason classifies the error with which a room ends, such as RoomCrashed.Reason.
func EndReason(err error) Disconnect {
	switch {
	case errors.Is(err, actor.ErrNormal):
		return RoomEnded
	case errors.Is(err, actor.ErrShutdown), errors.Is(err, NodeLost):
		return NodeLost
	}
	return Crashed
}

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

// Interrupted is a PeerSink that may know better than the room why its connection ends.
type Interrupted interface {
	// Interruption is empty if the sink has no reason of its own.
	Interruption() Disconnect
}

// LostRoomError is the RoomCrashed.Reason in the webhook of a dead node's room. More than one
// survivor may send that webhook, and all of them have the same Key.
type LostRoomError struct {
	Err error
	Key string
	At  time.Time // when the node was declared dead
}

func (e *LostRoomError) Error() string { return e.Err.Error() }
func (e *LostRoomError) Unwrap() error { return e.Err }
