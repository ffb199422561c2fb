package cluster

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/fjord-media/fjord/cluster/internal/cordon"
	"github.com/fjord-media/fjord/cluster/internal/members"
	"github.com/fjord-media/fjord/internal/base/run"
)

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
	// Fishjam, Jellyfish and older Fjord nodes.
	Ignoring []members.MemberStatus
	// Unconfirmed are the nodes that get the decision only when they respond or reconnect.
	Unconfirmed []string
}

// Cordon makes all Fjord nodes stop placing rooms on a node. Errors: ErrUnknownNode, ErrCordonRefused.
func (c *Cluster) Cordon(ctx context.Context, typed string) (CordonStatus, error) {
	if c.node == nil {
		return CordonStatus{}, fmt.Errorf("%w: this node is not in a cluster; to stop new rooms here, use fjord drain", ErrCordonRefused)
	}
	nodes := c.Report(ctx, true)
	name, err := c.resolveNode(typed, nodes)
	if err != nil {
		return CordonStatus{}, err
	}
	if err := c.setCordon(name, nodes); err != nil {
		return CordonStatus{}, fmt.Errorf("%w %s: %w", ErrCordonRefused, name, err)
	}
	return c.cordonStatus(ctx, name, nodes), nil
}

// Uncordon lifts a cordon. It records the decision even if this node knows of no cordon, because
// the other side of a network partition may have one. Error: ErrUnknownNode.
func (c *Cluster) Uncordon(ctx context.Context, typed string) (CordonStatus, error) {
	nodes := c.Report(ctx, true)
	name, err := c.resolveNode(typed, nodes)
	if err == nil {
		err = c.cordons.Decide(name, false)
	}
	if err != nil {
		return CordonStatus{}, err
	}
	return c.cordonStatus(ctx, name, nodes), nil
}

// CordonStatus reports on a node's cordon and its remaining rooms. Error: ErrUnknownNode.
func (c *Cluster) CordonStatus(ctx context.Context, typed string) (CordonStatus, error) {
	nodes := c.Report(ctx, true)
	name, err := c.resolveNode(typed, nodes)
	if err != nil {
		return CordonStatus{}, err
	}
	return c.cordonStatus(ctx, name, nodes), nil
}

// Cordoned lists the cordoned nodes, connected or not, sorted.
func (c *Cluster) Cordoned() []string { return c.cordons.Set().Names() }

// CordonFileError is the last failure to read or write Options.CordonFile, or nil.
func (c *Cluster) CordonFileError() error { return c.cordons.FileError() }

// setCordon refuses a cordon that would leave no node for new rooms.
func (c *Cluster) setCordon(name string, nodes []NodeReport) error {
	c.cordoning.Lock()
	defer c.cordoning.Unlock()
	alternative := name != c.node.Name() && !c.local.Refuses()
	for _, n := range nodes {
		switch other := n.PeerStatus.Node; {
		case other != name:
			alternative = alternative || n.isServer() && !n.Refusing && !c.cordons.Has(other)
		case !n.isServer() && n.State == Up && (n.NoServer || n.Hidden):
			return errors.New("it is not a media server that shares rooms with this node")
		}
	}
	if !alternative && !c.cordons.Has(name) {
		return errors.New("no other node accepts new rooms; start one, or lift another cordon first")
	}
	return c.cordons.Decide(name, true)
}

func (n NodeReport) isServer() bool { return n.Server || n.Fjord }

// maxSuggestions is how many names the error for an unknown node lists.
const maxSuggestions = 20

// resolveNode finds the node that a user means. Logs print names as Elixir atoms, so it ignores
// quotes and a leading colon, and also case unless that is ambiguous.
func (c *Cluster) resolveNode(typed string, nodes []NodeReport) (string, error) {
	if c.node == nil {
		return "", unknownNodeError("this node is not in a cluster")
	}
	known := append(c.Cordoned(), c.node.Name())
	for _, n := range nodes {
		known = append(known, n.PeerStatus.Node)
	}
	slices.Sort(known)
	known = slices.Compact(known)
	name := strings.Trim(strings.TrimPrefix(strings.TrimSpace(typed), ":"), "\"' \t\r\n")
	if _, decided := c.cordons.Set()[name]; slices.Contains(known, name) || decided {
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

// unknownNodeError is ErrUnknownNode with a text that helps to correct the name.
type unknownNodeError string

func (e unknownNodeError) Error() string { return string(e) }
func (unknownNodeError) Unwrap() error   { return ErrUnknownNode }

// cordonStatus exchanges the cordons with all Fjord members, and reports the outcome.
func (c *Cluster) cordonStatus(ctx context.Context, name string, nodes []NodeReport) CordonStatus {
	rooms, errs := c.exchangeWithAll(ctx, nodes)
	s := CordonStatus{Node: name, Cordoned: c.cordons.Has(name)}
	// A node that knows its own cordon reports itself as full, which every media server respects.
	enforced := name == c.node.Name()
	if enforced {
		s.Connected, s.Rooms = true, new(c.routes.Locator().Occupied())
	}
	for i, n := range nodes {
		confirmed := n.Fjord && errs[i] == nil
		switch {
		case confirmed:
		case n.Fjord && errors.Is(errs[i], members.ErrUnknownRequest), !n.Fjord && n.Server:
			s.Ignoring = append(s.Ignoring, n.MemberStatus)
		case n.Fjord, n.Missing:
			s.Unconfirmed = append(s.Unconfirmed, n.PeerStatus.Node)
		}
		if n.PeerStatus.Node != name {
			continue
		}
		switch s.Connected = n.State == Up; {
		case confirmed:
			enforced, s.Rooms = true, &rooms[i]
		case n.Usage != nil && (!n.Fjord || errors.Is(errs[i], members.ErrUnknownRequest)):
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

// exchangeWithAll returns the results of exchangeCordons, at the index of each Fjord node.
func (c *Cluster) exchangeWithAll(ctx context.Context, nodes []NodeReport) (rooms []int, errs []error) {
	ctx, cancel := context.WithTimeout(ctx, members.ListLimit+c.Margin())
	defer cancel()
	rooms, errs = make([]int, len(nodes)), make([]error, len(nodes))
	var g run.Parallel
	for i, n := range nodes {
		if n.Fjord {
			g.Go(func() error {
				rooms[i], errs[i] = c.cordonSync.Exchange(ctx, n.PeerStatus.Node)
				return nil
			})
		}
	}
	_ = g.Wait() // never fails: errors are in errs
	return rooms, errs
}

// openCordons ignores the file on a standalone node, which has no name that a cordon could match.
func openCordons(opts Options, clustered bool) *cordon.Store {
	if !clustered {
		opts.CordonFile = ""
	}
	return cordon.Open(opts.CordonFile, opts.Logger)
}
