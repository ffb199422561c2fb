package room

import (
	"errors"

	"github.com/fjord-media/fjord/internal/component"
	"github.com/fjord-media/fjord/internal/statestore"
)

// Errors of a Service.
var (
	ErrNotFound    = errors.New("room does not exist")
	ErrExists      = errors.New("room already exists")
	ErrUnreachable = errors.New("unable to communicate with the designated node") // 503
	ErrDraining    = errors.New("node takes no new rooms")
	// ErrInvalidID says that an id names no node, where ids have to (request
	// routing).
	ErrInvalidID = errors.New("invalid room id")
	// ErrUnsupported is a room's answer to a request it does not know.
	ErrUnsupported = errors.New("unknown request")
	// ErrReservations says that too many ids are reserved at once.
	ErrReservations = errors.New("too many reserved room ids")
)

// Errors of rooms that span nodes. Both are an ErrUnreachable.
var (
	// ErrCatchingUp says that the node does not have all rooms yet.
	ErrCatchingUp = error(unavailable("the node is still copying the rooms of the cluster"))
	// ErrUnconfirmed says that a change exists on one node only. It may or may not last.
	ErrUnconfirmed = error(unavailable("no other node has confirmed the change"))
)

// ErrMessageBacklog refuses a message while too many wait for a receiver. It is an ErrUnreachable.
var ErrMessageBacklog = error(unavailable("too many messages wait for a peer that is reconnecting"))

// unavailable is an ErrUnreachable with its own text.
type unavailable string

func (u unavailable) Error() string { return string(u) }

func (unavailable) Unwrap() error { return ErrUnreachable }

// Errors of a PeerService.
var (
	ErrPeersDisabled = errors.New("peers are disabled on this node")
	ErrPeerLimit     = errors.New("the room takes no more peers")
	ErrPeerNotFound  = errors.New("peer does not exist")
	// ErrPeerConnected says that another socket of the peer is joined.
	ErrPeerConnected = errors.New("peer already connected")
	// ErrNoMedia says that this node has no media plane to join.
	ErrNoMedia = errors.New("this node carries no media")
)

// Errors of a Moderator.
var (
	ErrTrackNotFound    = errors.New("track does not exist")
	ErrPeerNotConnected = errors.New("peer is not connected")
	// ErrNoModeration says that the room's node knows no permissions, muting or messages.
	ErrNoModeration = errors.New("the room's node cannot moderate")
)

// Errors of a ComponentService.
var (
	ErrComponentsDisabled = errors.New("components of this type are disabled on this node")
	ErrComponentNotFound  = errors.New("component does not exist")
	// ErrComponentCodec says that the room enforces no video codec, or another one than
	// the component needs.
	ErrComponentCodec = errors.New("incompatible video codec")
	ErrComponentLimit = errors.New("the room takes no more components of this type")
	// ErrSubscribeMode says that the component takes all tracks by itself.
	ErrSubscribeMode = errors.New("the component subscribes by itself")
	// ErrComponentType says that a component of this type cannot do what was asked.
	ErrComponentType = errors.New("wrong type of component")
)

// Errors of a component's options.
var (
	ErrFileNotFound      = component.ErrFileNotFound
	ErrFilePath          = component.ErrFilePath
	ErrFileType          = component.ErrFileType
	ErrTranscoderLimit   = component.ErrTranscoderLimit
	ErrFramerate         = component.ErrFramerate
	ErrFramerateForAudio = component.ErrFramerateForAudio
	ErrSourceURI         = component.ErrSourceURI
	ErrNoFFmpeg          = component.ErrNoFFmpeg
	ErrNoDiskSpace       = component.ErrNoDiskSpace
	ErrRegistrar         = component.ErrRegistrar
	ErrSIPCredentials    = component.ErrSIPCredentials
	ErrCallLimit         = component.ErrCallLimit
	ErrPhoneNumber       = component.ErrPhoneNumber
	ErrInCall            = component.ErrInCall
	ErrNoCredentials     = component.ErrNoCredentials
	ErrTwoCredentials    = component.ErrTwoCredentials
	ErrS3Settings        = component.ErrS3Settings
	ErrTwoPrefixes       = component.ErrTwoPrefixes
)

// Errors about agents.
var (
	// ErrPeerType says that an agent has used the websocket of WebRTC peers, or the reverse.
	ErrPeerType = errors.New("the token is for another type of peer")
	// ErrNoAgents says that a node is of a release without agents, hidden viewers and manual subscriptions.
	ErrNoAgents = errors.New("a node does not support agents, hidden viewers and manual subscriptions")
)

// ErrNotStored says that a change of a persistent room exists only in memory, where it may or may not
// last. It is an ErrUnreachable, and the error that wraps it names the cause.
var ErrNotStored = error(unavailable(statestore.ErrNotStored.Error()))

// ErrSuspended says that a persistent room is in the state file but does not run, because its node
// starts, stops or has drained. It is an ErrUnreachable, because clients take "not found" for final.
var ErrSuspended = error(unavailable("the room is suspended while its node starts, stops or is drained"))

// ErrReplaced is the reason of the RoomCrashed of a room that has yielded to a newer room with its id.
var ErrReplaced = errors.New("a newer room has its id")

// Errors of Phones.
var (
	ErrDTMF        = component.ErrDTMF
	ErrDTMFQueue   = component.ErrDTMFQueue
	ErrNoCallAudio = component.ErrNoCallAudio
	// ErrNoPhones says that the room's node has neither the state of calls nor DTMF.
	ErrNoPhones = errors.New("the node is too old for call states and DTMF")
)

// ErrPacketBacklog refuses a SendPacket. It is an ErrUnreachable.
const ErrPacketBacklog = unavailable("too many data packets wait for another node")
