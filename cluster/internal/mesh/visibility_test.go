package mesh

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/fjord-media/fjord/node"
)

// A node that is hidden from BEAM nodes asks them for their neighbours, but not tools.
func TestHiddenNodeVisitsBEAMNodes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := newRig(t)
		g.inbox <- func() { g.r.options.HiddenFromBEAM = true }
		g.set(func() { g.knows["app@h"], g.knows["tool@h"] = []string{"f2@h"}, []string{"elsewhere@h"} })
		for _, ev := range []node.NodeEvent{{Node: "app@h", Up: true, Hidden: true}, {Node: "tool@h", Up: true, Hidden: true, PeerHidden: true}} {
			g.links.Note(ev)
			g.inbox <- LinkUp{ev.Node}
		}
		time.Sleep(time.Minute)
		if found, other := g.dialsOf("f2@h"), g.dialsOf("elsewhere@h"); len(found) != 1 || len(other) != 0 {
			t.Errorf("dials of f2: %v, of the tool's neighbour: %v", found, other)
		}
	})
}

// With NoConnectAll, only a media server is dialled after it is lost.
func TestNoConnectAllRedialsOnlyServers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := newRig(t)
		g.inbox <- func() { g.r.options.NoConnectAll = true }
		for name, server := range map[string]bool{"app@h": false, "f2@h": true} {
			g.up(name, false)
			synctest.Wait()
			g.links.Note(node.NodeEvent{Node: name, Reason: node.ErrClosedByPeer})
			g.inbox <- LinkDown{Node: name, Reason: node.ErrClosedByPeer, Server: server}
		}
		time.Sleep(time.Minute)
		if server, app := g.dialsOf("f2@h"), g.dialsOf("app@h"); len(server) != 1 || len(app) != 0 {
			t.Errorf("dials of the server: %v, of the application: %v", server, app)
		}
	})
}
