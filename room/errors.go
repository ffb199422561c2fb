package room

import roomtype "github.com/fjord-media/fjord/internal/rooms/roomtype"

// Errors about identities.
var (
	ErrIdentityTaken = roomtype.ErrIdentityTaken
	// ErrTokenRevoked refuses a join token that is older than its peer's removal.
	ErrTokenRevoked = roomtype.ErrTokenRevoked
	// ErrNoIdentities says that the room's node runs Fishjam, which has no identities.
	ErrNoIdentities = roomtype.ErrNoIdentities
)

// ErrHiddenViewer refuses a permission to publish.
var ErrHiddenViewer = roomtype.ErrHiddenViewer

// ErrTooLarge says that an input is beyond its limit. The error that wraps it names both.
var ErrTooLarge = roomtype.ErrTooLarge

// Errors of Subscribe.
var (
	ErrNotManual      = roomtype.ErrNotManual
	ErrSourceNotFound = roomtype.ErrSourceNotFound
)

// Errors of a Service.
var (
	ErrNotFound    = roomtype.ErrNotFound
	ErrExists      = roomtype.ErrExists
	ErrUnreachable = roomtype.ErrUnreachable // 503
	ErrDraining    = roomtype.ErrDraining
	// ErrInvalidID says that an id names no node, where ids have to (request
	// routing).
	ErrInvalidID = roomtype.ErrInvalidID
	// ErrUnsupported is a room's answer to a request it does not know.
	ErrUnsupported = roomtype.ErrUnsupported
	// ErrReservations says that too many ids are reserved at once.
	ErrReservations = roomtype.ErrReservations
)

// Errors of rooms that span nodes. Both are an ErrUnreachable.
var (
	// ErrCatchingUp says that the node does not have all rooms yet.
	ErrCatchingUp = roomtype.ErrCatchingUp
	// ErrUnconfirmed says that a change exists on one node only. It may or may not last.
	ErrUnconfirmed = roomtype.ErrUnconfirmed
)

// ErrMessageBacklog refuses a message while too many wait for a receiver. It is an ErrUnreachable.
var ErrMessageBacklog = roomtype.ErrMessageBacklog

// Errors of a PeerService.
var (
	ErrPeersDisabled = roomtype.ErrPeersDisabled
	ErrPeerLimit     = roomtype.ErrPeerLimit
	ErrPeerNotFound  = roomtype.ErrPeerNotFound
	// ErrPeerConnected says that another socket of the peer is joined.
	ErrPeerConnected = roomtype.ErrPeerConnected
	// ErrNoMedia says that this node has no media plane to join.
	ErrNoMedia = roomtype.ErrNoMedia
)

// Errors of a Moderator.
var (
	ErrTrackNotFound    = roomtype.ErrTrackNotFound
	ErrPeerNotConnected = roomtype.ErrPeerNotConnected
	// ErrNoModeration says that the room's node knows no permissions, muting or messages.
	ErrNoModeration = roomtype.ErrNoModeration
)

// Errors of a ComponentService.
var (
	ErrComponentsDisabled = roomtype.ErrComponentsDisabled
	ErrComponentNotFound  = roomtype.ErrComponentNotFound
	// ErrComponentCodec says that the room enforces no video codec, or another one than
	// the component needs.
	ErrComponentCodec = roomtype.ErrComponentCodec
	ErrComponentLimit = roomtype.ErrComponentLimit
	// ErrSubscribeMode says that the component takes all tracks by itself.
	ErrSubscribeMode = roomtype.ErrSubscribeMode
	// ErrComponentType says that a component of this type cannot do what was asked.
	ErrComponentType = roomtype.ErrComponentType
)

// Errors of a component's options.
var (
	ErrFileNotFound      = roomtype.ErrFileNotFound
	ErrFilePath          = roomtype.ErrFilePath
	ErrFileType          = roomtype.ErrFileType
	ErrTranscoderLimit   = roomtype.ErrTranscoderLimit
	ErrFramerate         = roomtype.ErrFramerate
	ErrFramerateForAudio = roomtype.ErrFramerateForAudio
	ErrSourceURI         = roomtype.ErrSourceURI
	ErrNoFFmpeg          = roomtype.ErrNoFFmpeg
	ErrCompositionLimit  = roomtype.ErrCompositionLimit
	ErrNoDiskSpace       = roomtype.ErrNoDiskSpace
	ErrRegistrar         = roomtype.ErrRegistrar
	ErrSIPCredentials    = roomtype.ErrSIPCredentials
	ErrCallLimit         = roomtype.ErrCallLimit
	ErrPhoneNumber       = roomtype.ErrPhoneNumber
	ErrInCall            = roomtype.ErrInCall
	ErrNoCredentials     = roomtype.ErrNoCredentials
	ErrTwoCredentials    = roomtype.ErrTwoCredentials
	ErrS3Settings        = roomtype.ErrS3Settings
	ErrTwoPrefixes       = roomtype.ErrTwoPrefixes
)

// Errors about agents.
var (
	// ErrPeerType says that an agent has used the websocket of WebRTC peers, or the reverse.
	ErrPeerType = roomtype.ErrPeerType
	// ErrNoAgents says that the room's node runs Fishjam, which has no agents, hidden viewers and manual subscriptions.
	ErrNoAgents = roomtype.ErrNoAgents
)

// ErrNotStored says that a change of a persistent room exists only in memory, where it may or may not
// last. It is an ErrUnreachable, and the error that wraps it names the cause.
var ErrNotStored = roomtype.ErrNotStored

// ErrSuspended says that a persistent room is in the state file but does not run, because its node
// starts, stops or has drained. It is an ErrUnreachable, because clients take "not found" for final.
var ErrSuspended = roomtype.ErrSuspended

// ErrReplaced is the reason of the RoomCrashed of a room that has yielded to a newer room with its id.
var ErrReplaced = roomtype.ErrReplaced

// Errors of Phones.
var (
	ErrDTMF        = roomtype.ErrDTMF
	ErrDTMFQueue   = roomtype.ErrDTMFQueue
	ErrNoCallAudio = roomtype.ErrNoCallAudio
	// ErrNoPhones says that the room's node has neither the state of calls nor DTMF.
	ErrNoPhones = roomtype.ErrNoPhones
)
