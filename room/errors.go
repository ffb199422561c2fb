package room

import (
	"errors"

	"github.com/fjord-media/fjord/internal/component"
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
func (unavailable) Unwrap() error   { return ErrUnreachable }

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
