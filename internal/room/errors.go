package room

import (
	"github.com/fjord-media/fjord/internal/component"
	"github.com/fjord-media/fjord/internal/rules/roomerr"
	"github.com/fjord-media/fjord/internal/state/statestore"
)

// Errors of a Service.
var (
	ErrNotFound    = roomerr.New("room_not_found", 404, "room_not_found", "room does not exist")
	ErrExists      = roomerr.New("room_already_exists", 400, "room_already_exists", "room already exists")
	ErrUnreachable = roomerr.New("unreachable", 503, "unreachable", "unable to communicate with the designated node")
	ErrDraining    = roomerr.New("draining", 503, "no_capacity", "node takes no new rooms")
	// ErrInvalidID says that an id names no node, where ids have to (request
	// routing).
	ErrInvalidID = roomerr.New("invalid_room_id", 400, "", "invalid room id")
	// ErrUnsupported says that a room or its node does not know a request, or a field of it.
	ErrUnsupported = roomerr.New("unsupported", 501, "", "unknown request")
	// ErrReservations says that too many ids are reserved at once.
	ErrReservations = roomerr.New("too_many_reservations", 0, "no_capacity", "too many reserved room ids")
)

// Errors of rooms that span nodes. Both are an ErrUnreachable.
var (
	// ErrCatchingUp says that the node does not have all rooms yet.
	ErrCatchingUp = roomerr.Refine(ErrUnreachable, "catching_up", "", "the node is still copying the rooms of the cluster")
	// ErrUnconfirmed says that a change exists on one node only. It may or may not last.
	ErrUnconfirmed = roomerr.Refine(ErrUnreachable, "unconfirmed", "", "no other node has confirmed the change")
)

// ErrMessageBacklog refuses a message while too many wait for a receiver. It is an ErrUnreachable.
var ErrMessageBacklog = roomerr.Refine(ErrUnreachable, "message_backlog", "", "too many messages wait for a peer that is reconnecting")

// Errors of a PeerService.
var (
	ErrPeersDisabled = roomerr.New("peers_disabled", 400, "peers_disabled", "peers are disabled on this node")
	ErrPeerLimit     = roomerr.New("room_full", 503, "room_full", "the room takes no more peers")
	ErrPeerNotFound  = roomerr.New("peer_not_found", 404, "peer_not_found", "peer does not exist")
	// ErrPeerConnected says that another socket of the peer is joined.
	ErrPeerConnected = roomerr.New("peer_connected", 0, "", "peer already connected")
	// ErrNoMedia says that this node has no media plane to join.
	ErrNoMedia = roomerr.New("no_media", 0, "", "this node carries no media")
)

// Errors of a Moderator.
var (
	ErrTrackNotFound    = roomerr.New("track_not_found", 404, "track_not_found", "track does not exist")
	ErrPeerNotConnected = roomerr.New("peer_not_connected", 409, "peer_not_connected", "peer is not connected")
	// ErrNoModeration says that the room's node knows no permissions, muting or messages.
	ErrNoModeration = roomerr.New("no_moderation", 501, "permissions_not_supported", "the room's node cannot moderate")
)

// Errors of a ComponentService.
var (
	ErrComponentsDisabled = roomerr.New("components_disabled", 400, "", "components of this type are disabled on this node")
	ErrComponentNotFound  = roomerr.New("component_not_found", 404, "component_not_found", "component does not exist")
	// ErrComponentCodec says that the room enforces no video codec, or another one than
	// the component needs.
	ErrComponentCodec = roomerr.New("incompatible_codec", 400, "", "incompatible video codec")
	ErrComponentLimit = roomerr.New("component_limit", 400, "", "the room takes no more components of this type")
	// ErrSubscribeMode says that the component takes all tracks by itself.
	ErrSubscribeMode = roomerr.New("subscribe_mode", 400, "", "the component subscribes by itself")
	// ErrComponentType says that a component of this type cannot do what was asked.
	ErrComponentType = roomerr.New("component_type", 400, "", "wrong type of component")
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
	ErrCompositionLimit  = component.ErrCompositionLimit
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
	ErrPeerType = roomerr.New("peer_type", 0, "", "the token is for another type of peer")
	// ErrNoAgents says that the room's node runs Fishjam, which has no agents, hidden viewers and manual subscriptions.
	ErrNoAgents = roomerr.New("no_agents", 501, "agents_not_supported", "a node does not support agents, hidden viewers and manual subscriptions")
)

// ErrNotStored says that a change of a persistent room exists only in memory, where it may or may not
// last. It is an ErrUnreachable, and the error that wraps it names the cause.
var ErrNotStored = roomerr.Refine(ErrUnreachable, roomerr.CodeNotStored, "not_stored", statestore.ErrNotStored.Error())

// ErrSuspended says that a persistent room is in the state file but does not run, because its node
// starts, stops or has drained. It is an ErrUnreachable, because clients take "not found" for final.
var ErrSuspended = roomerr.Refine(ErrUnreachable, "room_suspended", "", "the room is suspended while its node starts, stops or is drained")

// ErrReplaced is the reason of the RoomCrashed of a room that has yielded to a newer room with its id.
var ErrReplaced = roomerr.New("room_replaced", 0, "", "a newer room has its id")

// Errors of Phones.
var (
	ErrDTMF        = component.ErrDTMF
	ErrDTMFQueue   = component.ErrDTMFQueue
	ErrNoCallAudio = component.ErrNoCallAudio
	// ErrNoPhones says that the room's node has neither the state of calls nor DTMF.
	ErrNoPhones = roomerr.New("no_phones", 501, "", "the node runs Fishjam, which has no call states and DTMF")
)

// ErrPacketBacklog refuses a SendPacket. It is an ErrUnreachable.
var ErrPacketBacklog = roomerr.Refine(ErrUnreachable, "packet_backlog", "", "too many data packets wait for another node or for a receiver")
