package cluster

import (
	"github.com/fjord-media/fjord/cluster/internal/bus"
	"github.com/fjord-media/fjord/cluster/internal/gateway"
	"github.com/fjord-media/fjord/cluster/internal/localrooms"
	"github.com/fjord-media/fjord/cluster/internal/members"
	"github.com/fjord-media/fjord/cluster/internal/mesh"
	"github.com/fjord-media/fjord/cluster/internal/placement"
	"github.com/fjord-media/fjord/cluster/internal/routing"
)

// What lets other nodes reach the actors of this one.
type (
	Gateway   = gateway.Gateway   // exposes actors under the registered names that BEAM nodes call
	Envelope  = gateway.Envelope  // what came from another node for an exposed actor
	ExitError = gateway.ExitError // ends an exposed actor with a term as its reason
)

// What this package tells of other members, and how it calls them.
type (
	MemberStatus = members.MemberStatus // what is known of a connected node
	Member       = members.Member       // the way to the rooms of one media server
	NodeRooms    = members.NodeRooms    // the rooms of one node
	Questions    = members.Handlers     // the requests that this node serves for other Fjord nodes, by name
	Answer       = members.Answer       // the response of one node
)

// The notifications of all nodes.
type (
	Bus          = bus.Bus          // carries them to the subscribers of this node
	Notification = bus.Notification // an event of a room, or a node's metrics report
)

// NewBus makes a bus that carries the notifications of this node only.
func NewBus() *Bus { return bus.New() }

// What the rooms of this node work with.
type (
	Limits        = localrooms.Limits        // of a node; 0: none
	Signer        = localrooms.Signer        // signs what clients enter this node's rooms with
	BindingSigner = localrooms.BindingSigner // a Signer whose invitations end with their room
	HidingSigner  = localrooms.HidingSigner  // a Signer that has tokens for hidden viewers
)

// Routing is how requests about a room find it.
type Routing = routing.Mode

// The ways of routing.
const (
	RouteNone        = routing.None        // a room is found on its own node only, as in Fishjam 0.6.3
	RouteByID        = routing.ByID        // room ids end with the owner's name, so clients cannot choose them
	RouteTransparent = routing.Transparent // every Fjord node answers for the rooms of all
)

// What this package tells of links to other nodes.
type (
	State      = mesh.State      // where the way to another node stands
	PeerStatus = mesh.PeerStatus // what is known about another node
	Reason     = mesh.Reason     // why a node is not linked
)

// The states of another node.
const (
	Unknown  = mesh.Unknown  // wanted, not tried yet
	Dialling = mesh.Dialling // resolving, asking EPMD, connecting or in the handshake
	Up       = mesh.Up       // linked
	Down     = mesh.Down     // not linked; Reason says why
)

// The topologies as manuals print them for NODES_LIST, and as the original
// prints it for DNS.
const (
	TopologyNodesList = mesh.TopologyNodesList
	TopologyDNS       = mesh.TopologyDNS
)

// Load is one member as placement sees it.
type Load = placement.Load

// Choose picks the member for the next room: the least load, then the fewest
// rooms, then the last of [self | others sorted by name], which is where
// Fishjam 0.6.3 ends on a complete tie. Load is the forwarded tracks plus those
// expected of rooms, creations in flight and peers. With plain, it is only the
// forwarded tracks, as in Fishjam. The order of loads does not matter. It
// reports false when loads is empty.
func Choose(loads []Load, self string, plain bool) (string, bool) {
	return placement.Choose(loads, self, plain)
}

// Local is what the cluster needs of the rooms of this node; *room.Local has it.
type Local = localrooms.Local
