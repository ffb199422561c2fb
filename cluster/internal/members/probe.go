package members

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/fjord-media/fjord/cluster/internal/fishjam"
	"github.com/fjord-media/fjord/cluster/internal/membership"
	"github.com/fjord-media/fjord/cluster/internal/mesh"
	"github.com/fjord-media/fjord/internal/base/run"
	"github.com/fjord-media/fjord/node"
)

// StartProbe finds out in the background what a member is, unless that is known.
func (c *Client) StartProbe(name string) {
	if x := c.members.Get(name); x.Connected && x.Due(time.Now()) {
		c.group.GoOwned("probe", nil, func(ctx context.Context) error {
			c.ProbeRepeatedly(ctx, name)
			return nil
		})
	}
}

// ProbeRepeatedly probes a node, and when it is not known to be a media server then, once
// more after ProbeSoon and after ProbeAgain: nodes of either kind are linked
// before all of them has started.
func (c *Client) ProbeRepeatedly(ctx context.Context, name string) {
	if c.Probe(ctx, name); !c.members.Check(name, (*membership.Probe).Reprobe) {
		return
	}
	for _, pause := range []time.Duration{ProbeSoon, ProbeAgain} {
		select {
		case <-ctx.Done():
			return
		case <-time.After(pause):
		}
		if !c.members.Get(name).Connected {
			return // a call would connect again
		}
		c.Probe(ctx, name)
		if x := c.members.Get(name); !x.Connected || x.Settled() {
			return
		}
	}
	c.warnIfApplication(name)
}

// AwaitProbes probes the chosen members that are not identified yet, and waits for FindLimit
// at most. A node that was still starting at one probe may serve rooms seconds before the next.
func (c *Client) AwaitProbes(ctx context.Context, chosen func(*Node) bool) {
	c.AwaitProbesFor(ctx, FindLimit, chosen)
}

// AwaitProbesFor is AwaitProbes with another limit.
func (c *Client) AwaitProbesFor(ctx context.Context, limit time.Duration, chosen func(*Node) bool) {
	pending := c.members.List(func(x *Node) bool { return !x.Identified && chosen(x) })
	if len(pending) == 0 {
		return
	}
	done := make(chan struct{}, len(pending))
	for _, x := range pending {
		// Not with the caller's context: a probe that ends halfway leaves the rooms unread.
		if !c.group.GoOwned("probe", nil, func(ctx context.Context) error {
			defer func() { done <- struct{}{} }()
			c.Probe(ctx, x.Node)
			return nil
		}) {
			return
		}
	}
	ctx, cancel := context.WithTimeout(ctx, limit+c.members.MaxMargin())
	defer cancel()
	for range pending {
		select {
		case <-done:
		case <-ctx.Done():
			return
		}
	}
}

// Probe finds out whether a node is a Fjord, a Fishjam of either generation, a
// Jellyfish or no media server at all.
func (c *Client) Probe(ctx context.Context, name string) {
	ctx, cancel := context.WithTimeout(ctx, mesh.NeighboursLimit+2*c.members.Margin(name)) // several requests in turn
	defer cancel()
	c.members.runProbe(ctx, name, func() bool { return c.probeFjord(ctx, name) || c.probeDialects(ctx, name) })
}

// probeDialects says whether a node answers the calls of Fishjam or Jellyfish, and notes that.
func (c *Client) probeDialects(ctx context.Context, name string) bool {
	for _, d := range fishjam.Dialects() {
		server := fishjam.Remote{Node: name, Dialect: d}
		switch _, err := c.Usage(ctx, server); {
		case err == nil:
			if c.probeFjord(ctx, name) {
				return true // it was just starting when it was asked first
			}
			c.members.RecordProbe(name, d, nil)
			c.members.Answered(name)
			c.observer.Probed(ctx, server, fishjam.Info{})
			return true
		case !errors.Is(err, node.ErrUndef) && !errors.Is(err, fishjam.ErrTerm):
			return false // it is asked again at the next visit
		}
	}
	if c.members.Check(name, func(p *membership.Probe) bool { return p.FoundNone(time.Now()) }) {
		c.log.Info("node is no media server and is left alone", "node", name)
	}
	return false
}

// probeFjord says whether a node is a Fjord, and if so notes it.
func (c *Client) probeFjord(ctx context.Context, name string) bool {
	info, err := c.Info(ctx, name)
	if err != nil {
		return false
	}
	c.observer.FoundFjord(ctx, name)
	c.members.RecordProbe(name, fishjam.Released, &info)
	c.observer.Probed(ctx, fishjam.Remote{Node: name, Fjord: true}, info)
	return true
}

// warnIfApplication follows the last probe, so that a media server has had time to start.
func (c *Client) warnIfApplication(name string) {
	for _, m := range c.members.Status(time.Now()) {
		if m.Node == name && m.NoServer && !c.members.Get(name).Spans {
			c.log.Warn("this node is visible to a BEAM node that is not a media server, so libraries that distribute work over Node.list() "+
				"count it: set FJ_DIST_HIDDEN_FROM_BEAM=true on all Fjord nodes, unless they share rooms with Fishjam nodes", "node", name)
		}
	}
}

// ServerKind is "fjord" or a dialect; it is empty if the node does not respond as a media server.
func (c *Client) ServerKind(ctx context.Context, name string) string {
	ctx, cancel := context.WithTimeout(ctx, mesh.NeighboursLimit)
	defer cancel()
	_, err := c.Info(ctx, name)
	if err == nil {
		return "fjord"
	}
	for _, d := range fishjam.Dialects() {
		if !errors.Is(err, node.ErrUndef) {
			break // the node is gone or does not respond
		}
		if _, err = c.Usage(ctx, fishjam.Remote{Node: name, Dialect: d}); err == nil {
			if _, err := c.Info(ctx, name); err == nil {
				return "fjord" // it finished starting between the two calls
			}
			return d.String()
		}
	}
	return ""
}

// A machine that loses power keeps its connection until net_ticktime has passed. Pings find it within
// seconds, as heartbeats do between spanning nodes, so that it no longer counts in the check of a new id.

// Ping is called each second. It pings one Fjord node in turn, so that an idle node's traffic
// does not grow with the cluster, and all of them while a response is outstanding.
func (c *Client) Ping(turn int) {
	c.members.tick(time.Now())

	// Heartbeats prove a Fjord node, also if each probe has met its start or a network partition.
	for _, x := range c.members.List(func(x *Node) bool { return x.Responsive && !x.Fjord }) {
		c.group.GoOwned("probe", nil, func(ctx context.Context) error {
			c.Probe(ctx, x.Node)
			return nil
		})
	}

	names := slices.DeleteFunc(c.members.AllFjord(), c.members.Replicates)
	if len(names) > 0 && c.pings.Load() == 0 {
		names = names[turn%len(names):][:1]
	}
	for _, name := range names {
		conn := c.members.Connection(name)
		if conn == nil || conn.pinging.Swap(true) {
			continue
		}
		c.pings.Add(1)
		c.group.GoOwned("ping", nil, func(ctx context.Context) error {
			var wasSuspect bool
			_ = run.Item("ping of", name, func() { wasSuspect = c.ping(ctx, name, conn) })
			conn.pinging.Store(false)
			c.pings.Add(-1)
			if wasSuspect {
				c.observer.Recovered(ctx, name)
			}
			return nil
		})
	}
}

// ping returns when the node has responded or its connection has ended.
func (c *Client) ping(ctx context.Context, name string, conn *Connection) (wasSuspect bool) {
	for ctx.Err() == nil && c.members.Connection(name) == conn {
		limited, cancel := context.WithTimeout(ctx, membership.SuspectAfter+c.members.Margin(name))
		_, err := c.Info(limited, name)
		if err != nil {
			<-limited.Done()
		}
		cancel()
		overdue := err != nil && (wasSuspect || !run.JustWoke(membership.SuspectAfter))
		if ctx.Err() != nil || c.members.Connection(name) != conn {
			break
		}
		if overdue && !wasSuspect {
			c.log.Warn("member does not respond; new rooms are created without it", "node", name)
		}
		c.members.Record(name, func(p *membership.Probe) { p.Pinged(overdue, time.Now()) })
		if err == nil {
			return wasSuspect
		}
		wasSuspect = overdue
	}
	return false
}

// Finder asks connected nodes for further nodes and media servers, as this node's visibility requires.
type Finder struct {
	Self           string
	Client         *Client
	Links          *mesh.Links
	Hidden         bool // BEAM nodes do not list this node in nodes()
	HiddenFromBEAM bool // it is hidden, and Fjord nodes are members all the same
	NoConnectAll   bool
}

// NeighboursOf lists the nodes to connect to because a connected node knows them. It also
// probes a member of unknown kind.
func (f *Finder) NeighboursOf(ctx context.Context, name string) (mesh.Neighbours, error) {
	f.Client.StartProbe(name)
	link, up := f.Links.Find(name)
	switch {
	case !up, f.NoConnectAll:
		return mesh.Neighbours{}, nil
	case link.Mesh:
		members, err := f.Client.Members(ctx, name)
		return mesh.Neighbours{Nodes: members}, err
	}
	nodes, err := f.Client.Nodes(ctx, name)
	if err != nil || !f.HiddenFromBEAM {
		return mesh.Neighbours{Nodes: nodes}, err
	}
	// Hidden Fjord nodes that were each given only a node of the application meet this way.
	fjords, err := f.Client.HiddenFjords(ctx, name, func(other string) bool {
		_, connected := f.Links.Find(other)
		return connected || other == f.Self
	})
	if err != nil {
		f.Client.log.Debug("could not list the hidden Fjord nodes of a node", "node", name, "error", err)
	}
	return mesh.Neighbours{Nodes: fjords, Applications: nodes}, nil
}

// IdentifyNonMember finds out in the background whether a node that this hidden node is
// connected to is a media server. If so, the operator probably expects them to share rooms.
func (f *Finder) IdentifyNonMember(ev node.NodeEvent) {
	delays := []time.Duration{0, ProbeSoon, ProbeAgain}
	if ev.PeerHidden { // a tool, or a Fjord node that dials only after it has started
		delays = delays[:1]
	}
	f.Client.group.GoOwned("probe", nil, func(ctx context.Context) error {
		for _, delay := range delays {
			select {
			case <-ctx.Done():
				return nil
			case <-time.After(delay):
			}
			if link, up := f.Links.Find(ev.Node); !up || link.ID != ev.Link {
				return nil // a call would connect again
			}
			if kind := f.Client.ServerKind(ctx, ev.Node); kind != "" {
				f.Client.log.Warn("this node is hidden from a media server, so they share no rooms or notifications", "node", ev.Node, "kind", kind)
				f.Links.SetServer(ev.Node, ev.Link, kind)
				return nil
			}
		}
		return nil
	})
}
