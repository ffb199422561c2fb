package mesh

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/fjord-media/fjord/cluster/internal/discovery"
	"github.com/fjord-media/fjord/node"
)

func TestDelistedNodeIsNotMissing(t *testing.T) {
	const name = "app@10.0.0.2"
	listed, without := []string{name}, []string{"app@10.0.0.3"}
	for title, tt := range map[string]struct {
		before []string
		after  discovery.Targets
		static bool // FJ_DIST_NODES has it too
		gone   bool
	}{
		"DNS has dropped it":             {before: listed, after: discovery.Targets{Nodes: without, Complete: true, Prefix: "app@"}, gone: true},
		"dropped before this node began": {before: without, after: discovery.Targets{Nodes: without, Complete: true, Prefix: "app@"}, gone: true},
		"DNS still lists it":             {before: listed, after: discovery.Targets{Nodes: listed, Complete: true, Prefix: "app@"}},
		"the lookup failed in part":      {before: listed, after: discovery.Targets{Nodes: without, Prefix: "app@"}},
		"DNS could never list that name": {after: discovery.Targets{Complete: true, Prefix: "other@"}},
		"gossip has stopped":             {before: listed, after: discovery.Targets{Complete: true}},
		"another strategy lists it":      {before: listed, after: discovery.Targets{Nodes: without, Complete: true, Prefix: "app@"}, static: true},
	} {
		t.Run(title, func(t *testing.T) {
			bubble(t, func(t *testing.T) {
				g := newRig(t)
				if tt.static {
					g.want(name)
				}
				g.board.Put("DNS", discovery.Targets{Nodes: tt.before, Complete: true, Prefix: tt.after.Prefix})
				g.up(name, false)
				synctest.Wait()
				g.board.Put("DNS", tt.after)
				g.inbox <- Wake{}
				time.Sleep(time.Second)
				if g.status(name).Delisted {
					t.Error("a connected node is gone")
				}
				g.set(func() { g.fails[name] = node.ErrEPMDTimeout })
				g.links.Note(node.NodeEvent{Node: name, Reason: node.ErrClosedByPeer})
				g.inbox <- LinkDown{Node: name, Reason: node.ErrClosedByPeer, Server: true}
				time.Sleep(time.Second)
				if p := g.status(name); p.Delisted != tt.gone || p.Missing == tt.gone {
					t.Errorf("gone: %v, missing: %v", p.Delisted, p.Missing)
				}
				time.Sleep(forgetAfter + time.Minute)
				if shown := g.status(name).Node != ""; shown == tt.gone {
					t.Errorf("shown after %s: %v", forgetAfter, shown)
				}
			})
		})
	}
}
