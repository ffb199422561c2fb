package room

import roomtype "github.com/fjord-media/fjord/internal/rooms/roomtype"

// Event is a server notification as a Go value. Those of one room are
// dispatched in order: RoomCreated first, then exactly one of RoomDeleted and
// RoomCrashed last (uploads may be reported after the end).
type Event = roomtype.Event

// RoomCreated is dispatched before Create returns.
type RoomCreated = roomtype.RoomCreated

// RoomDeleted says that a room was deleted or purged.
type RoomDeleted = roomtype.RoomDeleted

// RoomCrashed says that a room ended in any other way: its code panicked, it
// was killed, or its node stops.
type RoomCrashed = roomtype.RoomCrashed

// PeerAdded says that a peer was added by REST.
type PeerAdded = roomtype.PeerAdded

// PeerDeleted says that a peer was removed by REST, by its timer or with its
// room.
type PeerDeleted = roomtype.PeerDeleted

// PeerConnected says that a peer's socket joined.
type PeerConnected = roomtype.PeerConnected

// PeerDisconnected says that a peer's socket is gone. It is not dispatched
// when the room ends or the peer crashes.
type PeerDisconnected = roomtype.PeerDisconnected

// PeerCrashed says that a peer's code failed; the peer is gone, and neither
// PeerDisconnected nor PeerDeleted follows.
type PeerCrashed = roomtype.PeerCrashed

// PeerMetadataUpdated carries a peer's metadata, a decoded JSON value, when they or its Identity
// have changed.
type PeerMetadataUpdated = roomtype.PeerMetadataUpdated

// PeerPermissionsUpdated says that a peer may do more or less than before.
type PeerPermissionsUpdated = roomtype.PeerPermissionsUpdated

// IdentityOf is that of the peer whose event it is; zero for other events.
func IdentityOf(e Event) Identity { return roomtype.IdentityOf(e) }

// WithIdentity returns a peer's event after change has been called with its Identity. It returns
// other events as they are.
func WithIdentity(e Event, change func(*Identity)) Event { return roomtype.WithIdentity(e, change) }

// Endpoint is whose track it is: exactly one of its fields is set.
type Endpoint = roomtype.Endpoint

// TrackAdded says that an endpoint published a track.
type TrackAdded = roomtype.TrackAdded

// TrackRemoved says that a track ended, or its endpoint did.
type TrackRemoved = roomtype.TrackRemoved

// TrackMetadataUpdated carries a track that has new metadata, or was muted or unmuted.
type TrackMetadataUpdated = roomtype.TrackMetadataUpdated

// ComponentCrashed says that a component's code failed; it is gone.
type ComponentCrashed = roomtype.ComponentCrashed

// HLSPlayable says that the first playlist with video of an HLS component is
// ready.
type HLSPlayable = roomtype.HLSPlayable

// HLSUploaded says that a room's HLS stream is in the bucket. It may follow
// RoomDeleted.
type HLSUploaded = roomtype.HLSUploaded

// HLSUploadCrashed says that uploading a room's HLS stream failed. It may
// follow RoomDeleted.
type HLSUploadCrashed = roomtype.HLSUploadCrashed

// Recording identifies a recording or a stored HLS stream, and says where its files are.
type Recording = roomtype.Recording

// RecordingFinished says that a recording is complete at its location. It may follow RoomDeleted.
type RecordingFinished = roomtype.RecordingFinished

// RecordingFailed says that writing or uploading a recording failed. It may follow RoomDeleted.
type RecordingFailed = roomtype.RecordingFailed

// OutlivesRoom reports whether an event may follow the end of its room, or a restart of its node.
// Another room may have the same id by then, so such an event must not be routed by that id.
func OutlivesRoom(e Event) bool { return roomtype.OutlivesRoom(e) }

// CallStatus is the state of a SIP component's call; docs/guides/sip.md lists the values.
type CallStatus = roomtype.CallStatus

// CallStateChanged reports a new state of a SIP component's call. It may follow RoomDeleted.
type CallStateChanged = roomtype.CallStateChanged

// Quality is how the media of a connection have fared.
type Quality = roomtype.Quality

// Connection is one stay of a peer in a room, from its join to its leave. Its JSON is that of REST,
// of notifications and between nodes: fields may be added, but not renamed.
type Connection = roomtype.Connection

// Participant says whose connection it is.
type Participant = roomtype.Participant

// PeerReport is a Connection with its room. As an event it reports the connection's end, and may
// follow RoomDeleted. It goes between nodes as JSON.
type PeerReport = roomtype.PeerReport

// Disconnect is the reason why a peer's connection ended. It is an error, so that PeerSession.Gone
// can take it.
type Disconnect = roomtype.Disconnect

// The reasons; docs/guides/webhooks.md describes them.
const (
	Left           = roomtype.Left
	ConnectionLost = roomtype.ConnectionLost
	Removed        = roomtype.Removed
	Replaced       = roomtype.Replaced
	RoomEnded      = roomtype.RoomEnded
	NodeLost       = roomtype.NodeLost
	Crashed        = roomtype.Crashed
	// Moved ends only the report of a connection, which continues on another node.
	Moved = roomtype.Moved
	// UnknownReason is for a connection whose end came without a reason.
	UnknownReason = roomtype.UnknownReason
)

// ReasonOf is why the connection ended that an event reports, or empty.
func ReasonOf(e Event) Disconnect { return roomtype.ReasonOf(e) }
