package cluster

import (
	"context"
	"slices"
	"time"

	"github.com/fjord-media/fjord/cluster/internal/members"
	"github.com/fjord-media/fjord/room"
)

// RespondingRuns returns the Erlang creations of the other Fjord nodes that respond, by name.
func (c *Cluster) RespondingRuns() map[string]uint32 {
	if c.node == nil {
		return map[string]uint32{}
	}
	return c.members.RespondingRuns(time.Now())
}

// SilentNodes names the nodes that Ask skips, although they may be Fjord nodes that still run.
func (c *Cluster) SilentNodes() (names []string) {
	if c.node == nil {
		return nil
	}
	return c.members.Silent(time.Now())
}

// FishjamNodes names the connected media servers that are not Fjord nodes.
func (c *Cluster) FishjamNodes() []string {
	if c.node == nil {
		return nil
	}
	return c.members.Names(func(x *members.Node) bool { return x.IsServer() && !x.MaybeFjord() })
}

// RunLost reports whether a run of another node, which was connected, has ended or been declared dead.
func (c *Cluster) RunLost(name string, creation uint32) bool {
	return c.members.RunLost(name, creation)
}

// MemberRooms lists the rooms of all other linked media servers, by node, whatever
// Routing says.
func (c *Cluster) MemberRooms(ctx context.Context) []members.NodeRooms {
	return c.roomsOf(ctx, func(string) bool { return true })
}

// RoomsOf is MemberRooms of some nodes only.
func (c *Cluster) RoomsOf(ctx context.Context, names []string) []members.NodeRooms {
	return c.roomsOf(ctx, func(name string) bool { return slices.Contains(names, name) })
}

func (c *Cluster) roomsOf(ctx context.Context, want func(node string) bool) []members.NodeRooms {
	if c.node == nil {
		return nil
	}
	return c.client.ListRooms(ctx, want)
}

// Member finds one; false when it is not linked, or no media server.
func (c *Cluster) Member(name string) (*members.Member, bool) {
	if c.node == nil || !c.members.Get(name).IsServer() {
		return nil, false
	}
	server, linked := c.members.Remote(name)
	return c.client.MemberAt(server), linked
}

// BindsInvitations reports whether every node that may receive an invitation of this node reads
// those that are bound to the life of a room. With routing, that is every connected Fjord node.
func (c *Cluster) BindsInvitations() bool { return c.node == nil || c.routes.BindsInvitations() }

// RevokesInvitations reports whether every connected Fjord node refuses revoked invitations.
func (c *Cluster) RevokesInvitations() bool {
	return c.node == nil || len(c.members.List(func(x *members.Node) bool { return x.Fjord && !x.Info.Revokes })) == 0
}

// Anywhere is Service for join tokens: it finds a room on any Fjord node, also without request
// routing, and its Join takes a websocket to that node.
func (c *Cluster) Anywhere() Rooms {
	if c.node == nil {
		return c.local
	}
	return c.anywhere
}

// NodeOf finds the other node that has a room which does not span nodes, and its FJ_HOST.
func (c *Cluster) NodeOf(ctx context.Context, id room.ID) (name, address string, found bool) {
	if c.node == nil {
		return "", "", false
	}
	return c.routes.NodeOf(ctx, id)
}
