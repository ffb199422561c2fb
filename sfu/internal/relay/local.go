package relay

import (
	"log/slog"

	"github.com/fjord-media/fjord/sfu/internal/dialect"
	"github.com/fjord-media/fjord/sfu/internal/forward"
	"github.com/fjord-media/fjord/sfu/internal/messagelog"
)

// Rooms are those of this node.
type Rooms interface {
	// Find is nil if this node has no such room.
	Find(id string) Room
	// Any reports whether it has one.
	Any() bool
}

// Room is a room of this node. Its values for one room are equal. Its methods may take Room.mu.
type Room interface {
	ID() string
	Log() *slog.Logger
	// SetRelay names the relay that gets Relay.Changed; nil: the room is shared with no other node.
	SetRelay(*Relay)
	// VisibleStates omits the endpoints of other nodes.
	VisibleStates() []MemberState
	// Has reports whether an endpoint has the id.
	Has(id string) bool
	// Join adds a remote endpoint. It returns nil if another endpoint has the id, or the room has closed.
	Join(dialect.EndpointInfo) Member
	// Receive takes a message of another node.
	Receive(messagelog.Entry)
	// ReceiveCaption takes one of an agent on another node.
	ReceiveCaption(dialect.Caption)
	// MissedMessages says that another node has dropped messages which this one never had.
	MissedMessages()
}

// Member is the place of a shadow in a room, with the methods of sfu.Member.
type Member interface {
	Publish(...forward.TrackConfig) ([]*forward.Track, error)
	// Withdraw is Unpublish that says whether a permission is the cause.
	Withdraw(withheld bool, id string)
	UpdateMetadata(metadata any)
	UpdateIdentity(dialect.Identity)
	UpdateTrackMetadata(id string, metadata any)
	SetAudience(id string, a *forward.Audience)
	MuteTrack(id string, by forward.MutedBy)
	ToggleEncoding(id, rid string, disabled bool)
	// SetReason takes the reason for the leave from the endpoint's own node, if there is one.
	SetReason(reason string)
	Retire()
	Leave()
}
