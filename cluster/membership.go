package cluster

import (
	"context"
	"errors"
	"math/rand/v2"
	"time"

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
				c.members.Update(func(t *membership.Table, now time.Time) {
					t.DialFailed(name, errors.Is(err, node.ErrNotRegistered), now)
				})
			}
			return err
		},
		Beside:     c.node.NodesBeside,
		Neighbours: c.finder.NeighboursOf,
		Post:       func(msg any) { _ = c.system.Send(pid, msg) }, // a successor starts from the targets
		Run:        c.group.Go,
		Random:     rand.Float64,
		Status:     &c.peers,
		Explored:   c.exploration.Record,

		HiddenFromBEAM: c.finder.HiddenFromBEAM, NoConnectAll: c.finder.NoConnectAll,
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
		} else if c.finder.Hidden {
			c.finder.IdentifyNonMember(ev)
		}
		_ = c.system.SendName(membershipName, mesh.LinkUp{Node: ev.Node})
		return
	}
	was := c.members.Get(ev.Node)
	c.members.Down(ev.Node)
	c.reports.Forget(ev.Node)
	_ = c.system.SendName(membershipName, mesh.LinkDown{
		Node: ev.Node, Reason: ev.Reason, Server: was.IsServer(), Application: was.NotServer(), Left: was.Leaving, ForGood: was.ForGood,
	})
}
