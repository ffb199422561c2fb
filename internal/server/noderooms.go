package server

import (
	"context"
	"time"

	"github.com/fjord-media/fjord/cluster"
	httpapi "github.com/fjord-media/fjord/http"
	"github.com/fjord-media/fjord/http/token"
	"github.com/fjord-media/fjord/internal/room"
)

// nodeRooms is the rooms of the cluster's nodes as the dashboard sees them.
type nodeRooms struct {
	name    string // of this node
	address string
	cluster *cluster.Cluster
	tokens  *token.Signer
}

// Rooms lists them by node, this one first.
func (v nodeRooms) Rooms(ctx context.Context) []httpapi.NodeRooms {
	own := httpapi.NodeRooms{Node: v.name, Address: v.address}
	own.Rooms, own.Err = v.cluster.Hosted().List(ctx)
	list := []httpapi.NodeRooms{own}
	for _, n := range v.cluster.MemberRooms(ctx) {
		list = append(list, httpapi.NodeRooms(n))
	}
	return list
}

// Node finds another node.
func (v nodeRooms) Node(name string) (httpapi.Node, bool) {
	m, ok := v.cluster.Member(name)
	return member{m, name, v.cluster, v.tokens}, ok
}

// member is another node. One that signs nothing for us has our key, if any.
type member struct {
	*cluster.Member
	name    string
	cluster *cluster.Cluster
	tokens  *token.Signer
}

func (m member) Calls() bool { return m.Fjord() }

func (m member) Sign(ctx context.Context, c token.Claims) string {
	if signed, err := m.PeerToken(ctx, room.ID(c.Room), c.Peer); err == nil {
		return signed
	}
	return m.tokens.Sign(c, time.Now())
}
