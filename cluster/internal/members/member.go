package members

import (
	"context"
	"time"

	"github.com/fjord-media/fjord/cluster/internal/fishjam"
	"github.com/fjord-media/fjord/internal/base/run"
	"github.com/fjord-media/fjord/internal/room"
)

// NodeRooms are the rooms of one node.
type NodeRooms struct {
	Node    string
	Address string // where its peers connect; "" when it does not tell
	Rooms   []room.Room
	Err     error // why they are not known
}

// Member is the way to the rooms of one linked media server. What it does goes over the
// link; room.ErrUnreachable when the node does not answer.
type Member struct {
	client fishjam.Client
	server fishjam.Remote
	rooms  room.Operations
	limit  time.Duration // of one request
}

// MemberAt returns the way to the rooms of a media server.
func (c *Client) MemberAt(server fishjam.Remote) *Member {
	return &Member{client: c.Client, server: server, rooms: c.RoomsOn(server), limit: ForwardLimit + c.members.Margin(server.Node)}
}

// Fjord says whether the node is one, and not of the original.
func (m *Member) Fjord() bool { return m.server.Fjord }

// Address is where the node's peers connect; "" when it does not tell.
func (m *Member) Address(ctx context.Context) string {
	ctx, cancel := context.WithTimeout(ctx, m.limit)
	defer cancel()
	address, _ := m.client.PeerAddress(ctx, m.server)
	return address
}

// Get reads a room.
func (m *Member) Get(ctx context.Context, id room.ID) (room.Room, error) {
	ctx, cancel := context.WithTimeout(ctx, m.limit)
	defer cancel()
	return m.rooms.Get(ctx, id)
}

// Delete ends a room.
func (m *Member) Delete(ctx context.Context, id room.ID) error {
	ctx, cancel := context.WithTimeout(ctx, m.limit)
	defer cancel()
	return m.rooms.Delete(ctx, id)
}

// AddPeer adds a peer to a room.
func (m *Member) AddPeer(ctx context.Context, id room.ID, cfg room.PeerConfig) (room.Peer, error) {
	ctx, cancel := context.WithTimeout(ctx, m.limit)
	defer cancel()
	return m.rooms.AddPeer(ctx, id, cfg)
}

// RemovePeer removes a peer with a reason; a node other than Fjord removes it without.
func (m *Member) RemovePeer(ctx context.Context, id room.ID, peer, reason string) error {
	ctx, cancel := context.WithTimeout(ctx, m.limit)
	defer cancel()
	return m.rooms.RemovePeer(ctx, id, peer, reason)
}

// Moderate implements room.Service.
func (m *Member) Moderate(ctx context.Context, id room.ID, action room.Action) error {
	ctx, cancel := context.WithTimeout(ctx, m.limit)
	defer cancel()
	return m.rooms.Moderate(ctx, id, action)
}

// AddComponent adds a component to a room.
func (m *Member) AddComponent(ctx context.Context, id room.ID, cfg room.ComponentConfig) (room.Component, error) {
	ctx, cancel := context.WithTimeout(ctx, m.limit)
	defer cancel()
	return m.rooms.AddComponent(ctx, id, cfg)
}

// DeleteComponent removes one.
func (m *Member) DeleteComponent(ctx context.Context, id room.ID, component string) error {
	ctx, cancel := context.WithTimeout(ctx, m.limit)
	defer cancel()
	return m.rooms.DeleteComponent(ctx, id, component)
}

// PeerToken has the node sign a token for a peer of its own: it may have a key of its own,
// too.
func (m *Member) PeerToken(ctx context.Context, id room.ID, peer string) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, m.limit)
	defer cancel()
	return m.client.PeerToken(ctx, m.server, id, peer)
}

// ListRooms lists the rooms of the chosen media servers that respond, by node.
func (c *Client) ListRooms(ctx context.Context, want func(node string) bool) []NodeRooms {
	ctx, cancel := context.WithTimeout(ctx, ListLimit+c.members.MaxMargin())
	defer cancel()
	now := time.Now()
	asked := c.members.List(func(x *Node) bool { return x.IsServer() && x.Responds(now) && want(x.Node) })
	list := make([]NodeRooms, len(asked))
	var g run.Parallel
	for i, member := range asked {
		g.Go(func() error {
			list[i].Node = member.Node
			list[i].Rooms, list[i].Err = c.RoomsOn(member.Remote).List(ctx)
			list[i].Address, _ = c.PeerAddress(ctx, member.Remote) // some do not tell
			return nil
		})
	}
	_ = g.Wait() // never fails: errors are in list
	return list
}
