// Package nodeadmin has an operator's requests about nodes: the report of all of them, cordons, and a removal for good.
//
// Invariant: a cordon is refused if this node knows of no other node that would accept new rooms.
package nodeadmin

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/fjord-media/fjord/cluster/internal/cordonsync"
	"github.com/fjord-media/fjord/cluster/internal/localrooms"
	"github.com/fjord-media/fjord/cluster/internal/members"
	"github.com/fjord-media/fjord/cluster/internal/mesh"
	"github.com/fjord-media/fjord/room"
)

// ErrUnknownNode says that no node has a name.
var ErrUnknownNode = errors.New("no such node is known")

// Admin serves an operator's requests about nodes.
type Admin struct {
	Self    string
	Links   *mesh.Links
	Peers   func() []mesh.PeerStatus
	Members *members.View
	Local   *localrooms.Rooms
	Cordons *cordonsync.Syncer
	Usages  func(context.Context) map[string]room.Usage // polls the members

	cordoning sync.Mutex // two cordons at once must not remove the last two nodes
}

// NodeReport is all that is known of one other node.
type NodeReport struct {
	mesh.PeerStatus
	members.MemberStatus
	// Usage is what the node has answered just now; nil: it was not asked, or did
	// not answer in time.
	Usage *room.Usage
	// Refusing says that the node takes no new rooms: it drains, is full or is a cordoned Fjord node.
	Refusing bool
	// HiddenServer is "fjord" or the dialect of a media server that shares no rooms with this
	// node because their connection is hidden. Only a hidden node finds that out.
	HiddenServer string
}

// Report is that of cluster.Cluster.
func (a *Admin) Report(ctx context.Context, ask bool) []NodeReport {
	var usages map[string]room.Usage
	if ask {
		usages = a.Usages(ctx) // who answers is a member from now on
	}
	byName := map[string]*NodeReport{}
	find := func(name string) *NodeReport {
		if byName[name] == nil {
			byName[name] = &NodeReport{PeerStatus: mesh.PeerStatus{Node: name}}
		}
		return byName[name]
	}
	for _, p := range a.Peers() {
		find(p.Node).PeerStatus = p
	}
	for _, m := range a.Members.Status(time.Now()) {
		find(m.Node).MemberStatus = m
	}
	for name, link := range a.Links.All() {
		r := find(name)
		r.HiddenServer = link.Server
		if r.State != mesh.Up { // the reconciler is about to learn of it
			r.State, r.Since, r.Dialled, r.Hidden = mesh.Up, link.Since, link.Dialled, link.Hidden
		}
	}
	for name, usage := range usages {
		r := find(name)
		r.Refusing = usage.ForwardedTracks >= localrooms.Refusing
		r.Usage = &usage
	}
	list := make([]NodeReport, 0, len(byName))
	for _, r := range byName {
		list = append(list, *r)
	}
	slices.SortFunc(list, func(a, b NodeReport) int { return cmp.Compare(a.PeerStatus.Node, b.PeerStatus.Node) })
	return list
}
