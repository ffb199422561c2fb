package cluster

import (
	"context"
	"errors"
	"math/rand/v2"
	"sync/atomic"
	"time"

	"github.com/fjord-media/fjord/cluster/internal/members"
	"github.com/fjord-media/fjord/cluster/internal/membership"
	"github.com/fjord-media/fjord/cluster/internal/mesh"
	"github.com/fjord-media/fjord/internal/base/actor"
	"github.com/fjord-media/fjord/node"
)

const membershipName = "cluster.membership"

// membershipActor is the actor of the reconciler. All that must outlive it is
// in targets and links.
type membershipActor struct {
	cluster *Cluster
	r       *mesh.Reconciler
}

func (a *membershipActor) Init(self *actor.Self) error {
	c, pid := a.cluster, self.PID()
	a.r = mesh.New(mesh.Options{
		Self: c.node.Name(), Targets: c.targets, Links: c.links,
		Dial: func(ctx context.Context, name string) error {
			_, err := c.node.Connect(ctx, name)
			if err != nil && ctx.Err() == nil {
				c.unreachable(name, err)
			}
			return err
		},
		Beside:     c.node.NodesBeside,
		Neighbours: c.neighboursOf,
		Post:       func(msg any) { _ = c.system.Send(pid, msg) }, // a successor starts from the targets
		Run:        c.group.Go,
		Random:     rand.Float64,
		Status:     &c.peers,
		Explored:   c.exploration.record,

		HiddenFromBEAM: c.hiddenFromBEAM, NoConnectAll: c.noConnectAll,
	})
	a.r.Start()
	return nil
}

func (a *membershipActor) Handle(_ *actor.Self, msg any) error {
	a.r.Handle(msg)
	return nil
}

func (a *membershipActor) Terminate(*actor.Self, error) { a.r.Stop() }

// event takes what the node tells of its links. It runs on the node's
// goroutine and does not block.
func (c *Cluster) event(ev node.NodeEvent) {
	if !c.links.Note(ev) {
		return
	}
	c.server.Linked(ev.Node)
	c.creator.Balancer.Reset(ev.Node)
	// A lost message does no harm: a new actor reads links.
	if ev.Up {
		if c.noteReturn(ev.Node); ev.Member() {
			c.members.Up(ev.Node, ev.Creation)
		} else if c.hidden {
			c.identifyNonMember(ev)
		}
		_ = c.system.SendName(membershipName, mesh.LinkUp{Node: ev.Node})
		return
	}
	was := c.members.Get(ev.Node)
	c.members.Down(ev.Node)
	c.reports.Forget(ev.Node)
	_ = c.system.SendName(membershipName, mesh.LinkDown{Node: ev.Node, Reason: ev.Reason, Server: was.IsServer(), Application: was.NotServer(), Left: was.Leaving})
}

// quietStrategyWait is how long a starting node waits for a strategy that has named no node, such as
// GOSSIP on the first node.
const quietStrategyWait = 2 * time.Second

// exploration is how far a starting node has come in connecting to the nodes that discovery names.
type exploration struct {
	began      time.Time
	strategies int
	covered    atomic.Int64 // one more than the strategies whose nodes are all decided; 0: some node is not
}

func (e *exploration) record(all bool, strategies int) {
	if !all {
		strategies = -1
	}
	e.covered.Store(int64(strategies) + 1)
}

func (e *exploration) done() bool {
	covered := int(e.covered.Load()) - 1
	return covered >= e.strategies || covered >= 0 && time.Since(e.began) > quietStrategyWait
}

// unreachable takes the failure of an attempt to reach a node.
func (c *Cluster) unreachable(name string, err error) {
	c.members.Update(func(t *membership.Table, now time.Time) {
		t.DialFailed(name, errors.Is(err, node.ErrNotRegistered), now)
	})
}

// visibility is how this node appears to others, and which of them it connects to.
type visibility struct {
	hidden         bool // BEAM nodes do not list it in nodes()
	hiddenFromBEAM bool // it is hidden, and Fjord nodes are members all the same
	noConnectAll   bool
}

func visibilityOf(opts Options) visibility {
	hidden := opts.Node != nil && opts.Node.Hidden()
	return visibility{hidden: hidden, hiddenFromBEAM: hidden && opts.Node.Mesh(), noConnectAll: opts.NoConnectAll}
}

// neighboursOf lists the nodes to connect to because a connected node knows them. It also
// probes a member of unknown kind.
func (c *Cluster) neighboursOf(ctx context.Context, name string) (mesh.Neighbours, error) {
	c.client.StartProbe(name)
	link, up := c.links.Find(name)
	switch {
	case !up, c.noConnectAll:
		return mesh.Neighbours{}, nil
	case link.Mesh:
		members, err := c.client.Members(ctx, name)
		return mesh.Neighbours{Nodes: members}, err
	}
	nodes, err := c.client.Nodes(ctx, name)
	if err != nil || !c.hiddenFromBEAM {
		return mesh.Neighbours{Nodes: nodes}, err
	}
	// Hidden Fjord nodes that were each given only a node of the application meet this way.
	fjords, err := c.client.HiddenFjords(ctx, name, func(other string) bool {
		_, connected := c.links.Find(other)
		return connected || other == c.node.Name()
	})
	if err != nil { // older Fjord nodes do not serve erpc:multicall
		c.log.Debug("could not list the hidden Fjord nodes of a node", "node", name, "error", err)
	}
	return mesh.Neighbours{Nodes: fjords, Applications: nodes}, nil
}

// identifyNonMember finds out in the background whether a node that this hidden node is
// connected to is a media server. If so, the operator probably expects them to share rooms.
func (c *Cluster) identifyNonMember(ev node.NodeEvent) {
	delays := []time.Duration{0, members.ProbeSoon, members.ProbeAgain}
	if ev.PeerHidden { // a tool, or a Fjord node that dials only after it has started
		delays = delays[:1]
	}
	c.group.GoOwned("probe", nil, func(ctx context.Context) error {
		for _, delay := range delays {
			select {
			case <-ctx.Done():
				return nil
			case <-time.After(delay):
			}
			if link, up := c.links.Find(ev.Node); !up || link.ID != ev.Link {
				return nil // a call would connect again
			}
			if kind := c.client.ServerKind(ctx, ev.Node); kind != "" {
				c.log.Warn("this node is hidden from a media server, so they share no rooms or notifications", "node", ev.Node, "kind", kind)
				c.links.SetServer(ev.Node, ev.Link, kind)
				return nil
			}
		}
		return nil
	})
}
