package httpapi

import (
	"context"
	"net/http"
	"time"

	"github.com/gin-gonic/gin"

	"github.com/fjord-media/fjord/http/token"
	"github.com/fjord-media/fjord/room"
)

// Nodes is the way to the rooms of all nodes for the dashboard, which talks to its own
// node only: others may announce any address, and the page has the API token.
type Nodes interface {
	// Rooms lists the rooms of this node, then those of the other media servers.
	Rooms(ctx context.Context) []NodeRooms
	// Node finds another media server; false when it is not linked.
	Node(name string) (Node, bool)
}

// NodeRooms are the rooms of one node.
type NodeRooms struct {
	Node    string // "" when it is not distributed
	Address string // where its peers connect; "" when it does not tell
	Rooms   []room.Room
	Err     error // why they are not known
}

// Node is another media server. Its methods are those of room.Service and
// room.PeerService.
type Node interface {
	Get(ctx context.Context, id room.ID) (room.Room, error)
	Delete(ctx context.Context, id room.ID) error
	AddPeer(ctx context.Context, id room.ID, cfg room.PeerConfig) (room.Peer, error)
	DeletePeer(ctx context.Context, id room.ID, peer string) error
	Address(ctx context.Context) string
	// Calls says whether the node has the page that invitations lead to.
	Calls() bool
	// Sign and SignInvitation make what the node lets people in with.
	Sign(ctx context.Context, c token.Claims) string
	SignInvitation(ctx context.Context, id string, until time.Time) string
}

// NodeInviter is a Node that signs invitations with options.
type NodeInviter interface {
	// Invite binds the invitation to the life of its room. ErrNoInvitationOptions.
	Invite(ctx context.Context, i token.Invitation) (string, error)
}

// NodeComponents is a Node that can add and remove components.
type NodeComponents interface {
	AddComponent(ctx context.Context, id room.ID, cfg room.ComponentConfig) (room.Component, error)
	DeleteComponent(ctx context.Context, id room.ID, component string) error
}

// nodeRoomsJSON is an entry of the answer to GET /cluster/room.
type nodeRoomsJSON struct {
	Node    string     `json:"node"`
	Address string     `json:"address"`
	Rooms   []roomJSON `json:"rooms"` // null: not known
}

// listNodeRooms is GET /cluster/room.
func (a *roomAPI) listNodeRooms(c *gin.Context) {
	nodes := a.Nodes.Rooms(c.Request.Context())
	list := make([]nodeRoomsJSON, 0, len(nodes))
	for _, n := range nodes {
		j := nodeRoomsJSON{Node: n.Node, Address: n.Address}
		if n.Err == nil {
			j.Rooms = make([]roomJSON, 0, len(n.Rooms))
		} else {
			a.Logger.Debug("rooms of a node are not shown", "node", n.Node, "error", n.Err)
		}
		for _, r := range n.Rooms {
			j.Rooms = append(j.Rooms, toJSON(r))
		}
		list = append(list, j)
	}
	writeJSON(c.Writer, http.StatusOK, data{list})
}

// nodeRoutes adds what this file serves: requests about a room of the node that the path
// names.
func (a *roomAPI) nodeRoutes(auth gin.IRoutes) {
	if a.Nodes == nil {
		return
	}
	const path = "/cluster/nodes/:node/room/:room_id"
	auth.GET("/cluster/room", a.listNodeRooms)
	auth.DELETE(path, a.onNode((*roomAPI).deleteRoom))
	auth.POST(path+"/peer", a.onNode((*roomAPI).addPeer))
	auth.DELETE(path+"/peer/:id", a.onNode((*roomAPI).deletePeer))
	moderationRoutes(auth, path, a.onNode)
	auth.POST(path+"/component", a.onNode((*roomAPI).addComponent))
	auth.DELETE(path+"/component/:id", a.onNode((*roomAPI).deleteComponent))
	auth.POST(path+"/invitation", a.onNode(func(a *roomAPI, c *gin.Context) {
		if e, ok := a.Rooms.(remoteRooms); ok && !e.node.Calls() {
			writeError(c.Writer, http.StatusBadRequest, "Node "+c.Param("node")+" has no page for calls")
			return
		}
		a.createInvitation(c)
	}))
	auth.POST(path+"/revoke_invitations", a.onNode((*roomAPI).revokeInvitations))
}

// onNode has a handler work with the rooms of another node.
func (a *roomAPI) onNode(handle func(*roomAPI, *gin.Context)) gin.HandlerFunc {
	return func(c *gin.Context) {
		ctx := c.Request.Context()
		node, ok := a.Nodes.Node(c.Param("node"))
		if !ok {
			advise(c.Writer, nodeNameAdvice+"; requests for this node's own rooms go to /room")
			writeError(c.Writer, http.StatusNotFound, "Node "+c.Param("node")+" is not linked")
			return
		}
		rooms := remoteRooms{node: node}
		b := *a
		b.tokens = nodeSigner{ctx, node}
		b.Rooms, b.Peers, b.PeersDisabled = rooms, rooms, false // the node knows
		b.Components, b.ComponentsUsed = rooms, nil             // likewise
		b.addresses.PeerAddress = func(room.ID) string { return node.Address(ctx) }
		b.addresses.NodeOfRoom = nil // the path names the node, so an error must not name another
		b.errors.addresses = b.addresses
		handle(&b, c)
	}
}

// remoteRooms is what the handlers above need of the rooms of another node.
type remoteRooms struct {
	room.Service
	room.PeerService
	room.ComponentService
	node Node
}

func (e remoteRooms) AddComponent(ctx context.Context, id room.ID, cfg room.ComponentConfig) (room.Component, error) {
	if c, ok := e.node.(NodeComponents); ok {
		return c.AddComponent(ctx, id, cfg)
	}
	return room.Component{}, room.ErrComponentsDisabled
}

func (e remoteRooms) DeleteComponent(ctx context.Context, id room.ID, component string) error {
	if c, ok := e.node.(NodeComponents); ok {
		return c.DeleteComponent(ctx, id, component)
	}
	return room.ErrComponentNotFound
}

func (e remoteRooms) Get(ctx context.Context, id room.ID) (room.Room, error) {
	return e.node.Get(ctx, id)
}
func (e remoteRooms) Delete(ctx context.Context, id room.ID) error { return e.node.Delete(ctx, id) }
func (e remoteRooms) AddPeer(ctx context.Context, id room.ID, cfg room.PeerConfig) (room.Peer, error) {
	return e.node.AddPeer(ctx, id, cfg)
}
func (e remoteRooms) DeletePeer(ctx context.Context, id room.ID, peer string) error {
	return e.node.DeletePeer(ctx, id, peer)
}

// RemovePeer implements room.PeerRemover.
func (e remoteRooms) RemovePeer(ctx context.Context, id room.ID, peer, reason string) error {
	if r, ok := e.node.(room.PeerRemover); ok {
		return r.RemovePeer(ctx, id, peer, reason)
	}
	return e.node.DeletePeer(ctx, id, peer)
}

// Moderate implements room.Moderator.
func (e remoteRooms) Moderate(ctx context.Context, id room.ID, action room.Action) error {
	return room.Moderate(ctx, e.node, id, action)
}

// signer makes peer tokens and invitations; *token.Signer does.
type signer interface {
	Sign(c token.Claims, now time.Time) string
	Invite(token.Invitation) string
}

// nodeSigner has another node sign, for one request.
type nodeSigner struct {
	ctx  context.Context //nolint:containedctx // the request's
	node Node
}

func (s nodeSigner) Sign(c token.Claims, _ time.Time) string { return s.node.Sign(s.ctx, c) }

// Invite leaves it to the node to bind the invitation to its room's life.
func (s nodeSigner) Invite(i token.Invitation) string {
	return s.node.SignInvitation(s.ctx, i.Room, i.Until)
}
