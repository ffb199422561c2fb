package cluster

import (
	"slices"
	"time"

	"github.com/fjord-media/fjord/cluster/internal/members"
	"github.com/fjord-media/fjord/cluster/internal/membership"
	"github.com/fjord-media/fjord/cluster/internal/mesh"
	"github.com/fjord-media/fjord/internal/state/roster"
)

// foreignAfter is longer than a Fjord node takes from its first connection to its first response.
const foreignAfter = time.Minute

// withRemembered is Peers with the nodes of Options.Remembered, unsorted.
func (c *Cluster) withRemembered() []PeerStatus {
	peers := slices.Clone(c.Peers())
	if c.remembered == nil {
		return peers
	}

	for _, name := range c.remembered() {
		i := slices.IndexFunc(peers, func(p PeerStatus) bool { return p.Node == name })
		if i < 0 {
			i = len(peers)
			peers = append(peers, c.unsought(name))
		}
		peers[i].Remembered = !c.IsRemoved(name)
	}
	return peers
}

// unsought is the status of a node that this one no longer dials.
func (c *Cluster) unsought(name string) PeerStatus {
	p := PeerStatus{Node: name, State: Down, Since: c.exploration.Began, Delisted: c.targets.Delists(name)}
	if x, met := c.members.Find(name); met && !x.Connected {
		p.Since, p.Left = x.LostAt, x.State() == membership.Left
	}
	return p
}

// Absentees implements roster.Options.Absent.
func (c *Cluster) Absentees() (list []roster.Absentee) {
	for _, p := range c.withRemembered() {
		x, _ := c.members.Find(p.Node)
		a := roster.Absentee{
			Node: p.Node, Since: p.Since, Awaited: p.Awaited, Met: x.Probed, Fjord: x.Fjord,
			Ended: p.Left || p.Reason.Refused(), Left: p.Left, Stopped: p.Stopped,
			Delisted: p.Delisted, Removed: c.IsRemoved(p.Node),
		}

		isFjord := x.Connected && x.MaybeFjord()
		switch {
		case isFjord:
			continue
		case p.State == Up && (x.Server || time.Since(p.Since) > foreignAfter):
			a = roster.Absentee{Node: p.Node, Removed: true}
		case p.State == Up:
			continue
		}
		list = append(list, a)
	}
	return list
}

// Excuse implements roster.Options.Excuse.
func (c *Cluster) Excuse(name string) {
	_ = c.system.SendName(membershipName, mesh.Forget{Node: name}) // a successor of the actor knows no stopped node
}

// Explored reports whether this node knows which others it can copy from. A silent machine delays that only briefly.
func (c *Cluster) Explored() bool {
	if c.node == nil {
		return true
	}

	now := time.Now()
	done, _ := c.explored()
	isProbing := len(c.members.List(func(x *members.Node) bool { return members.IsProbing(x, now) })) > 0
	return !isProbing && (done || now.Sub(c.exploration.Began) > membership.SuspectAfter)
}
