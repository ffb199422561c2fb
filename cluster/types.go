package cluster

import (
	"github.com/fjord-media/fjord/cluster/internal/bus"
	"github.com/fjord-media/fjord/cluster/internal/gateway"
	"github.com/fjord-media/fjord/cluster/internal/localrooms"
	"github.com/fjord-media/fjord/cluster/internal/members"
	"github.com/fjord-media/fjord/cluster/internal/mesh"
	"github.com/fjord-media/fjord/cluster/internal/nodeadmin"
	"github.com/fjord-media/fjord/cluster/internal/placement"
	"github.com/fjord-media/fjord/cluster/internal/routing"
)

type (
	// Gateway exposes actors under the registered names that BEAM nodes call.
	Gateway = gateway.Gateway
	// Envelope is what came from another node for an exposed actor.
	Envelope = gateway.Envelope
	// ExitError ends an exposed actor with a term as its reason.
	ExitError = gateway.ExitError

	// PeerStatus is what is known about the connection to another node.
	PeerStatus = mesh.PeerStatus
	// State is that of the connection to another node.
	State = mesh.State
	// Reason says why a node is not connected.
	Reason = mesh.Reason
	// MemberStatus is what a connected node is.
	MemberStatus = members.MemberStatus
	// NodeReport is all that is known of one other node.
	NodeReport = nodeadmin.NodeReport
	// CordonStatus describes the cordon of one node.
	CordonStatus = nodeadmin.CordonStatus

	// Member is the way to the rooms of one media server.
	Member = members.Member
	// NodeRooms are the rooms of one node.
	NodeRooms = members.NodeRooms
	// Questions are the requests that this node serves for other Fjord nodes, by name. (words:ok: a released name)
	Questions = members.Handlers
	// Answer is the response of one node.
	Answer = members.Answer

	// Local is what the cluster needs of the rooms of this node; *room.Local has it.
	Local = localrooms.Local
	// Limits are those of a node; 0: none.
	Limits = localrooms.Limits
	// Signer signs what clients enter this node's rooms with.
	Signer = localrooms.Signer
	// BindingSigner is a Signer whose invitations end with their room.
	BindingSigner = localrooms.BindingSigner
	// HidingSigner is a Signer that has tokens for hidden viewers.
	HidingSigner = localrooms.HidingSigner

	// Bus carries the notifications of all nodes to the subscribers of this one.
	Bus = bus.Bus
	// Notification is an event of a room, or a node's metrics report.
	Notification = bus.Notification
)

// NewBus makes a bus that carries the notifications of this node only.
func NewBus() *Bus { return bus.New() }

// Routing is how requests about a room find it.
type Routing = routing.Mode

// The ways of routing.
const (
	RouteNone        = routing.None        // a room is found on its own node only, as in Fishjam 0.6.3
	RouteByID        = routing.ByID        // room ids end with the owner's name, so clients cannot choose them
	RouteTransparent = routing.Transparent // every Fjord node answers for the rooms of all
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
