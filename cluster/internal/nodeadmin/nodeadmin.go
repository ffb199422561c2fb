// Package nodeadmin has an operator's requests about nodes: the report of all of them, cordons, and a removal for good.
//
// Invariant: a cordon is refused if this node knows of no other node that would accept new rooms.
package nodeadmin

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/fjord-media/fjord/cluster/internal/cordonsync"
	"github.com/fjord-media/fjord/cluster/internal/localrooms"
	"github.com/fjord-media/fjord/cluster/internal/members"
	"github.com/fjord-media/fjord/cluster/internal/mesh"
	"github.com/fjord-media/fjord/internal/base/run"
	"github.com/fjord-media/fjord/internal/room"
)

// ErrUnknownNode says that no node has a name.
var ErrUnknownNode = errors.New("no such node is known")

// ErrLinkedNode says that a node is still connected.
var ErrLinkedNode = errors.New("the node is linked") // words:ok: a REST error

// Admin serves an operator's requests about nodes.
type Admin struct {
	Self    string
	Links   *mesh.Links
	Peers   func() []mesh.PeerStatus
	Members *members.View
	Local   *localrooms.Rooms
	Cordons *cordonsync.Syncer
	Usages  func(context.Context) map[string]room.Usage // polls the members
	Dismiss func(name string)                           // makes all nodes stop missing a node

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

// Report lists all known nodes by name. With ask, it polls their usage.
func (a *Admin) Report(ctx context.Context, ask bool) []NodeReport {
	var usages map[string]room.Usage
	if ask {
		usages = a.Usages(ctx) // a node that responds is a member from now on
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

// ErrCordonRefused marks a cordon that cannot be set. The error that wraps it gives the reason.
var ErrCordonRefused = errors.New("cannot cordon")

// CordonStatus describes the cordon of one node.
type CordonStatus struct {
	Node     string // as the cluster spells it
	Cordoned bool
	// Rooms counts those that the node owns or carries media for. It is nil if the node is not
	// connected or did not respond, and 0 after a graceful shutdown.
	Rooms     *int
	Connected bool
	// Ignoring are the media servers that will place rooms on the node despite its cordon:
	// Fishjam and Jellyfish nodes.
	Ignoring []members.MemberStatus
	// Unconfirmed are the nodes that get the decision only when they respond or reconnect.
	Unconfirmed []string
}

// Cordon makes all Fjord nodes stop placing rooms on a node.
func (a *Admin) Cordon(ctx context.Context, typed string) (CordonStatus, error) {
	nodes := a.Report(ctx, true)
	name, err := a.resolveNode(typed, nodes)
	if err != nil {
		return CordonStatus{}, err
	}
	if err := a.setCordon(name, nodes); err != nil {
		return CordonStatus{}, fmt.Errorf("%w %s: %w", ErrCordonRefused, name, err)
	}
	return a.cordonStatus(ctx, name, nodes), nil
}

// Uncordon lifts a cordon, and records that even if this node knows of none.
func (a *Admin) Uncordon(ctx context.Context, typed string) (CordonStatus, error) {
	nodes := a.Report(ctx, true)
	name, err := a.resolveNode(typed, nodes)
	if err == nil {
		err = a.Cordons.Decide(name, false)
	}
	if err != nil {
		return CordonStatus{}, err
	}
	return a.cordonStatus(ctx, name, nodes), nil
}

// CordonStatus reports on a node's cordon and its remaining rooms.
func (a *Admin) CordonStatus(ctx context.Context, typed string) (CordonStatus, error) {
	nodes := a.Report(ctx, true)
	name, err := a.resolveNode(typed, nodes)
	if err != nil {
		return CordonStatus{}, err
	}
	return a.cordonStatus(ctx, name, nodes), nil
}

// setCordon refuses a cordon that would leave no node for new rooms.
func (a *Admin) setCordon(name string, nodes []NodeReport) error {
	a.cordoning.Lock()
	defer a.cordoning.Unlock()
	alternative := name != a.Self && !a.Local.Refuses()
	for _, n := range nodes {
		switch other := n.PeerStatus.Node; {
		case other != name:
			alternative = alternative || n.isServer() && !n.Refusing && !a.Cordons.Has(other)
		case !n.isServer() && n.State == mesh.Up && (n.NoServer || n.Hidden):
			return errors.New("it is not a media server that shares rooms with this node")
		}
	}
	if !alternative && !a.Cordons.Has(name) {
		return errors.New("no other node accepts new rooms; start one, or lift another cordon first")
	}
	return a.Cordons.Decide(name, true)
}

func (n NodeReport) isServer() bool { return n.Server || n.Fjord }

// maxSuggestions is how many names the error for an unknown node lists.
const maxSuggestions = 20

// resolveNode finds the node that a user means. Logs print names as Elixir atoms, so it ignores
// quotes and a leading colon, and also case unless that is ambiguous.
func (a *Admin) resolveNode(typed string, nodes []NodeReport) (string, error) {
	known := append(a.Cordons.Set().Names(), a.Self)
	for _, n := range nodes {
		known = append(known, n.PeerStatus.Node)
	}
	slices.Sort(known)
	known = slices.Compact(known)
	name := strings.Trim(strings.TrimPrefix(strings.TrimSpace(typed), ":"), "\"' \t\r\n")
	if _, decided := a.Cordons.Set()[name]; slices.Contains(known, name) || decided {
		return name, nil
	}
	if similar := slices.DeleteFunc(slices.Clone(known), func(k string) bool { return !strings.EqualFold(k, name) }); len(similar) == 1 {
		return similar[0], nil
	}
	if len(known) > maxSuggestions {
		known = append(known[:maxSuggestions], fmt.Sprintf("and %d more", len(known)-maxSuggestions))
	}
	return "", unknownNodeError(fmt.Sprintf("node %.255q is not known; the nodes are %s", name, strings.Join(known, ", ")))
}

// ErrStandalone is the ErrUnknownNode of a node without distribution.
var ErrStandalone error = unknownNodeError("this node is not in a cluster")

// unknownNodeError is ErrUnknownNode with a text that helps to correct the name.
type unknownNodeError string

func (e unknownNodeError) Error() string { return string(e) }
func (unknownNodeError) Unwrap() error   { return ErrUnknownNode }

// cordonStatus exchanges the cordons with all Fjord members, and reports the outcome.
func (a *Admin) cordonStatus(ctx context.Context, name string, nodes []NodeReport) CordonStatus {
	rooms, errs := a.exchangeWithAll(ctx, nodes)
	s := CordonStatus{Node: name, Cordoned: a.Cordons.Has(name)}
	// A node that knows its own cordon reports itself as full, which every media server respects.
	enforced := name == a.Self
	if enforced {
		s.Connected, s.Rooms = true, new(a.Cordons.Occupied())
	}
	for i, n := range nodes {
		confirmed := n.Fjord && errs[i] == nil
		switch {
		case confirmed:
		case !n.Fjord && n.Server:
			s.Ignoring = append(s.Ignoring, n.MemberStatus)
		case n.Fjord, n.Missing:
			s.Unconfirmed = append(s.Unconfirmed, n.PeerStatus.Node)
		}
		if n.PeerStatus.Node != name {
			continue
		}
		switch s.Connected = n.State == mesh.Up; {
		case confirmed:
			enforced, s.Rooms = true, &rooms[i]
		case n.Usage != nil && !n.Fjord:
			s.Rooms = &n.Usage.Rooms
		case !s.Connected && n.Left:
			s.Rooms = new(0)
		}
	}
	if enforced || !s.Cordoned {
		s.Ignoring = nil
	}
	return s
}

// exchangeWithAll returns the results of cordonsync.Syncer.Exchange, at the index of each Fjord node.
func (a *Admin) exchangeWithAll(ctx context.Context, nodes []NodeReport) (rooms []int, errs []error) {
	ctx, cancel := context.WithTimeout(ctx, members.ListLimit+a.Members.MaxMargin())
	defer cancel()
	rooms, errs = make([]int, len(nodes)), make([]error, len(nodes))
	var g run.Parallel
	for i, n := range nodes {
		if n.Fjord {
			g.Go(func() error {
				rooms[i], errs[i] = a.Cordons.Exchange(ctx, n.PeerStatus.Node)
				return nil
			})
		}
	}
	_ = g.Wait() // never fails: errors are in errs
	return rooms, errs
}

// SetRemoved announces whether this node leaves for good, and returns the nodes that have not confirmed that.
func (a *Admin) SetRemoved(ctx context.Context, removed bool) (unconfirmed []string) {
	if !a.Cordons.SetRemoved(a.Self, removed) {
		return nil
	}
	nodes := a.Report(ctx, false)
	_, errs := a.exchangeWithAll(ctx, nodes)
	for i, n := range nodes {
		if errs[i] != nil {
			unconfirmed = append(unconfirmed, n.PeerStatus.Node)
		}
	}
	return unconfirmed
}

// Forget dismisses a lost node, and lifts its cordon. Errors: ErrUnknownNode, ErrLinkedNode.
func (a *Admin) Forget(name string) (err error) {
	peers := a.Peers()
	switch i := slices.IndexFunc(peers, func(p mesh.PeerStatus) bool { return p.Node == name }); {
	case i < 0:
		err = ErrUnknownNode
	case peers[i].State == mesh.Up:
		return ErrLinkedNode
	default:
		a.Dismiss(name)
	}

	if a.Cordons.Has(name) && name != a.Self {
		err = a.Cordons.Decide(name, false)
		a.Cordons.Spread()
	}
	return err
}

// ExcusingRemoved shows the removed nodes as having left, and as wanted by no strategy.
func ExcusingRemoved(peers []mesh.PeerStatus, isRemoved func(name string) bool) []mesh.PeerStatus {
	removed := func(p mesh.PeerStatus) bool { return p.State != mesh.Up && isRemoved(p.Node) }
	if !slices.ContainsFunc(peers, removed) {
		return peers
	}
	peers = slices.Clone(peers)
	for i, p := range peers {
		if removed(p) {
			peers[i].Left, peers[i].Missing, peers[i].Wanted = true, false, false
			peers[i].Stopped, peers[i].Awaited = false, false
		}
	}
	return peers
}
