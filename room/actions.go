package room

import roomtype "github.com/fjord-media/fjord/internal/rooms/roomtype"

// SetIdentity is the Action that changes the identity of a peer, and merges its attributes.
// ErrIdentityTaken, ErrTooLarge.
type SetIdentity = roomtype.SetIdentity

// ReadIdentityChange is ReadIdentity for a SetIdentity.
func ReadIdentityChange(peer string, subject, attributes any) (SetIdentity, error) {
	return roomtype.ReadIdentityChange(peer, subject, attributes)
}

// Subscribe is the Action that gives a peer the tracks of peers and components, and single tracks, or
// takes them away. For each track, the latest action that covers it counts. ErrNotManual,
// ErrSourceNotFound.
type Subscribe = roomtype.Subscribe

// SubscriptionChange sets or clears one key of a peer's subscriptions.
type SubscriptionChange = roomtype.SubscriptionChange

// Action is SetPermissions, SetIdentity, Subscribe, MuteTrack, SendMessage, HostAction, Retain or Recreate.
type Action = roomtype.Action

// SetPermissions changes those permissions of a peer that are set in it.
type SetPermissions = roomtype.SetPermissions

// MuteTrack mutes a track of a peer, or takes that back. A track that its peer has muted stays so.
type MuteTrack = roomtype.MuteTrack

// SendMessage sends a message to a connected peer, or to all of them.
type SendMessage = roomtype.SendMessage

// MaxMessage is the size of the largest message, in bytes of JSON.
const MaxMessage = roomtype.MaxMessage

// SetAttributes is the Action that changes some of Room.Attributes. For each name, the last writer
// wins. ErrTooLarge.
type SetAttributes = roomtype.SetAttributes

// HostAction is the Action of the server's own host tools, such as the lock and the waiting room.
type HostAction = roomtype.HostAction

// SendPacket sends binary data to the connected peers whose protocol has data packets. Receivers that
// are not in the room are ignored. The error is an ErrUnreachable if too many packets wait.
type SendPacket = roomtype.SendPacket

// Retain is the Action that makes a room persistent for an invitation or a stream key.
type Retain = roomtype.Retain

// Recreate is the Action for a backend that creates its rooms again after a restart. It succeeds
// once, for a restored room that is implicitly persistent, and gives it the new options. The room
// keeps its peers and components, but they yield to those that the backend adds again. ErrExists.
type Recreate = roomtype.Recreate
