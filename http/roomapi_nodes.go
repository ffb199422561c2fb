package httpapi

import (
	"context"
	"net/http"
	"time"

	"github.com/gin-gonic/gin"

	"github.com/fjord-media/fjord/http/token"
	"github.com/fjord-media/fjord/internal/room"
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

// Node is another media server. Its first methods are those of room.Service.
type Node interface {
	Get(ctx context.Context, id room.ID) (room.Room, error)
	Delete(ctx context.Context, id room.ID) error
	AddPeer(ctx context.Context, id room.ID, cfg room.PeerConfig) (room.Peer, error)
	RemovePeer(ctx context.Context, id room.ID, peer, reason string) error
	Moderate(ctx context.Context, id room.ID, action room.Action) error
	AddComponent(ctx context.Context, id room.ID, cfg room.ComponentConfig) (room.Component, error)
	DeleteComponent(ctx context.Context, id room.ID, component string) error

	Address(ctx context.Context) string
	// Calls says whether the node has the page that invitations lead to.
	Calls() bool
	// Sign makes a token that the node accepts.
	Sign(ctx context.Context, c token.Claims) string
	// Invite signs an invitation, and binds it to the life of its room. It is "" if the room's id is too long.
	Invite(ctx context.Context, i token.Invitation) (string, error)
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
			j.Rooms = append(j.Rooms, toJSON(r, a.Webhooks).shownTo(c.Request))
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
		if e, ok := a.Rooms.(remoteRooms); ok && !e.Calls() {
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
			advise(c.Writer, "use a room's 'node' from GET /cluster/rooms; requests for this node's own rooms go to /room")
			writeError(c.Writer, http.StatusNotFound, "Node "+c.Param("node")+" is not linked")
			return
		}
		b := *a
		b.tokens = nodeSigner{a.tokens, ctx, node}
		b.Rooms = remoteRooms{Node: node}
		b.PeersDisabled, b.ComponentsUsed = false, nil // the node knows
		b.addresses.PeerAddress = func(room.ID) string { return node.Address(ctx) }
		b.addresses.NodeOfRoom = nil // the path names the node, so an error must not name another
		b.errors.addresses = b.addresses
		handle(&b, c)
	}
}

// remoteRooms is what the handlers above need of the rooms of another node.
type remoteRooms struct {
	Node
	unrouted
}

// unrouted stands for the methods that no route of nodeRoutes calls. It is nested, so that those of
// Node take precedence.
type unrouted struct{ room.Service }

// Life is 0, because the node binds its invitations itself.
func (remoteRooms) Life(context.Context, room.ID) (int64, error) { return 0, nil }

// signer makes peer tokens and invitations; *token.Signer does.
type signer interface {
	Sign(c token.Claims, now time.Time) string
	Invite(token.Invitation) string
}

// nodeSigner has another node sign peer tokens, for one request.
type nodeSigner struct {
	signer
	ctx  context.Context //nolint:containedctx // the request's
	node Node
}

func (s nodeSigner) Sign(c token.Claims, _ time.Time) string { return s.node.Sign(s.ctx, c) }
