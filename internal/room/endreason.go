package room

import (
	"errors"
	"time"

	"github.com/fjord-media/fjord/internal/base/actor"
)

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
