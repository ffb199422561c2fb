package mesh

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/fjord-media/fjord/cluster/internal/discovery"
	"github.com/fjord-media/fjord/node"
)

// comeAndStop connects a media server, which then shuts down gracefully.
func (g *rig) comeAndStop(name string) {
	g.up(name, false)
	time.Sleep(time.Second)

	g.set(func() { g.fails[name] = node.ErrNotRegistered })
	g.links.Note(node.NodeEvent{Node: name, Reason: node.ErrClosedByPeer})
	g.inbox <- LinkDown{Node: name, Reason: node.ErrClosedByPeer, Server: true, Left: true}
	time.Sleep(time.Second)
}

func TestANewAddressInDNSReplacesOneStoppedNode(t *testing.T) {
	bubble(t, func(t *testing.T) {
		g := newRig(t)
		list := func(names ...string) {
			g.board.Put("DNS", discovery.Targets{Nodes: names, Complete: true, Prefix: "app@"})
			g.inbox <- Wake{}
		}
		expect := func(when string, want ...string) {
			t.Helper()
			time.Sleep(time.Second)
			var stopped []string
			for _, p := range *g.r.options.Status.Load() {
				if p.Stopped {
					stopped = append(stopped, p.Node)
				}
			}
			if !slices.Equal(stopped, want) {
				t.Errorf("%s: %v have stopped, want %v", when, stopped, want)
			}
		}

		list()
		g.up("app@2", false)
		g.comeAndStop("app@1")
		time.Sleep(time.Hour)
		expect("DNS has dropped it", "app@1")
		if g.status("app@1").Awaited {
			t.Error("requests wait for a node that DNS has dropped")
		}

		list("app@2")
		g.comeAndStop("app@2")
		g.up("shell@h", false)
		expect("another kind of node has come", "app@1", "app@2")

		g.up("app@3", false)
		expect("DNS still lists the former address", "app@1", "app@2")
		list("app@3")
		expect("one has returned", "app@1")
		g.up("app@4", false)
		expect("both have returned")
	})
}

func TestStoppedNodesAreBounded(t *testing.T) {
	bubble(t, func(t *testing.T) {
		g := newRig(t)
		const pods = maxLost + 20
		for i := range pods {
			g.comeAndStop(fmt.Sprintf("pod%d@h", i))
		}

		time.Sleep(24 * time.Hour)
		latest := g.status(fmt.Sprintf("pod%d@h", pods-1))
		if n := len(*g.r.options.Status.Load()); n != maxLost || !latest.Stopped || latest.Awaited {
			t.Errorf("%d nodes are shown, want %d; the latest is %+v", n, maxLost, latest)
		}
	})
}
