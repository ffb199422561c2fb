package server

import (
	"context"
	"time"

	"github.com/fjord-media/fjord/cluster"
	httpapi "github.com/fjord-media/fjord/http"
	"github.com/fjord-media/fjord/http/token"
	"github.com/fjord-media/fjord/room"
)

// nodeRooms is the rooms of the cluster's nodes as the dashboard sees them.
type nodeRooms struct{ s *server }

// Rooms lists them by node, this one first.
func (v nodeRooms) Rooms(ctx context.Context) []httpapi.NodeRooms {
	own := httpapi.NodeRooms{Address: v.s.cfg.Host}
	if v.s.node != nil {
		own.Node = v.s.node.Name()
	}
	own.Rooms, own.Err = v.s.cluster.Hosted().List(ctx)
	list := []httpapi.NodeRooms{own}
	for _, n := range v.s.cluster.MemberRooms(ctx) {
		list = append(list, httpapi.NodeRooms(n))
	}
	return list
}

// Node finds another node.
func (v nodeRooms) Node(name string) (httpapi.Node, bool) {
	m, ok := v.s.cluster.Member(name)
	return member{m, name, v.s.cluster, v.s.frontend.tokens}, ok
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

func (m member) SignInvitation(ctx context.Context, id string, until time.Time) string {
	if signed, err := m.Invitation(ctx, room.ID(id), until); err == nil {
		return signed
	}
	return m.tokens.SignInvitation(id, until)
}

// PeerToken and Invitation are what other nodes get of this one.
func (f *frontend) PeerToken(id room.ID, peer string) string {
	return f.tokens.Sign(token.Claims{Room: string(id), Peer: peer}, time.Now())
}

// HiddenPeerToken implements cluster.HidingSigner.
func (f *frontend) HiddenPeerToken(id room.ID, peer string) string {
	return f.tokens.SignHidden(token.Claims{Room: string(id), Peer: peer}, time.Now())
}

// Invitation implements cluster.Signer.
func (f *frontend) Invitation(id room.ID, until time.Time) string {
	return f.tokens.SignInvitation(string(id), until)
}

// BoundInvitation implements cluster.BindingSigner.
func (f *frontend) BoundInvitation(id room.ID, life int64, until time.Time) string {
	return f.tokens.Invite(token.Invitation{Room: string(id), Life: life, Until: until})
}
