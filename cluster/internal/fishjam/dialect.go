package fishjam

import "github.com/fjord-media/fjord/node/etf"

// This file is the only one of Fjord with module and struct names of Fishjam and Jellyfish.

// Dialect is one generation of the original, as its nodes call each other.
type Dialect int

// The dialects.
const (
	Released  Dialect = iota // Fishjam 0.6.3, and what Fjord nodes speak to each other
	Main                     // Fishjam's unreleased main branch
	Jellyfish                // Jellyfish 0.5
	dialects                 // how many there are
)

// Dialects lists all, in the order in which an unknown node is asked.
func Dialects() []Dialect { return []Dialect{Released, Main, Jellyfish} }

// String is the dialect's name in logs and /cluster.
func (d Dialect) String() string { return d.modules().name }

// Registered is the name of the process that takes {create_room, Config}; "" where
// create_room/1 is called by erpc.
func (d Dialect) Registered() string { return d.modules().registered }

// modules are the names behind a dialect.
type modules struct {
	name       string // Dialect.String
	product    string // prefix of struct names
	usage      string // module of get_resource_usage/0
	rooms      string // module of create_room/1, delete_room/1, …
	room       string // module of add_peer/3, remove_peer/2, …
	registered string // Dialect.Registered
}

func (d Dialect) modules() modules {
	switch d {
	case Main:
		return modules{
			name: "fishjam-main", product: "Elixir.Fishjam.", usage: "Elixir.Fishjam.Local.RoomService",
			rooms: "Elixir.Fishjam.Local.RoomService", room: "Elixir.Fishjam.Local.Room",
		}
	case Jellyfish:
		return modules{
			name: "jellyfish-0.5", product: "Elixir.Jellyfish.", usage: "Elixir.Jellyfish.RoomService",
			rooms: "Elixir.Jellyfish.RoomService", room: "Elixir.Jellyfish.Room", registered: "Elixir.Jellyfish.RoomService",
		}
	}
	return modules{
		name: "fishjam-0.6", product: "Elixir.Fishjam.", usage: "Elixir.Fishjam.RoomService",
		rooms: "Elixir.Fishjam.RoomService", room: "Elixir.Fishjam.Room", registered: "Elixir.Fishjam.RoomService",
	}
}

// Functions of a dialect's modules.
const (
	funUsage  = "get_resource_usage"
	funCreate = "create_room"
	funDelete = "delete_room"
	funFind   = "find_room"
	funGet    = "get_room"
	funList   = "list_rooms"

	// funCreateMeeting is Fjord's funCreate for a room with the settings of its meeting. A node that would
	// ignore them does not know this call, so no room exists without its lock.
	funCreateMeeting = "fjord_create_meeting"

	funAddPeer         = "add_peer"
	funRemovePeer      = "remove_peer"
	funPeerStatus      = "get_peer_connection_status"
	funAddComponent    = "add_component"
	funRemoveComponent = "remove_component"
	funSubscribe       = "subscribe"
	funDial            = "dial"
	funEndCall         = "end_call"
)

const (
	// What signs peer tokens, after the product: FishjamWeb.PeerToken.
	moduleToken = "Web.PeerToken"
	funGenerate = "generate"

	moduleFishjam   = "Elixir.Fishjam"
	moduleJellyfish = "Elixir.Jellyfish"
	funAddress      = "address"
)

// ModuleAPI is the module whose functions applications call: Fjord, in Elixir.
const ModuleAPI = "Elixir.Fjord"

// Names of the original's Phoenix.PubSub, by product.
const (
	pubsubFishjam   = "Fishjam.PubSub"
	pubsubJellyfish = "Jellyfish.PubSub"
)

// structEngineTrack is the track of a track_added, which comes from the
// original's media engine.
const structEngineTrack = etf.Atom("Elixir.Membrane.RTC.Engine.Message.TrackAdded")

// Products whose structs are understood.
const (
	productFishjam   = "Elixir.Fishjam."
	productJellyfish = "Elixir.Jellyfish."
)

// Struct names after the product.
const (
	structConfig    = "Room.Config"
	structState     = "Room.State"
	structPeer      = "Peer"
	structComponent = "Component"
	structTrack     = "Track"
	peerTypes       = "Peer."      // Peer.WebRTC
	componentTypes  = "Component." // Component.HLS
)

// typeName is one kind of peer or component in REST and as a module's last part.
type typeName struct{ rest, module string }

// typeNames lists the kinds whose spelling differs between REST and modules.
func typeNames() []typeName {
	return []typeName{
		{"webrtc", "WebRTC"}, {"hls", "HLS"}, {"rtsp", "RTSP"},
		{"file", "File"}, {"sip", "SIP"}, {"recording", "Recording"}, {"rtmp", "RTMP"},
	}
}
