package mesh

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/fjord-media/fjord/node"
)

// TestMissing: which nodes are missed after their link has gone, and which are
// still shown, at once and after a while.
func TestMissing(t *testing.T) {
	const shown, missed = "shown", "missed"
	for name, tt := range map[string]struct {
		listed bool     // in a strategy's answer all the time
		down   LinkDown // how the link ended
		forget bool
		reason error  // of all attempts to link up again
		soon   string // "" is neither
		late   string
	}{
		"a listed media server":            {true, LinkDown{Server: true}, false, node.ErrNotRegistered, missed, missed},
		"a media server that nobody lists": {false, LinkDown{Server: true}, false, node.ErrNotRegistered, missed, shown},
		"one that left in order":           {true, LinkDown{Server: true, Left: true}, false, node.ErrNotRegistered, shown, shown},
		"the same, not listed":             {false, LinkDown{Server: true, Left: true}, false, node.ErrNotRegistered, shown, shown},
		"one that left for good":           {false, LinkDown{Server: true, Left: true, ForGood: true}, false, node.ErrNotRegistered, "", ""},
		"one that was dismissed":           {true, LinkDown{Server: true}, true, node.ErrNotRegistered, shown, shown},
		"dismissed, and not listed":        {false, LinkDown{Server: true}, true, node.ErrNotRegistered, "", ""},
		"a shell that has left":            {false, LinkDown{}, false, node.ErrNotRegistered, "", ""},
		"a shell behind a broken network":  {false, LinkDown{}, false, node.ErrEPMDTimeout, shown, ""},
	} {
		t.Run(name, func(t *testing.T) {
			bubble(t, func(t *testing.T) {
				g := newRig(t)
				if tt.listed {
					g.want("x@h")
				} else {
					g.up("x@h", false)
				}
				synctest.Wait()
				g.set(func() { g.fails["x@h"] = tt.reason })
				g.links.Note(node.NodeEvent{Node: "x@h", Reason: node.ErrClosedByPeer})
				tt.down.Node, tt.down.Reason = "x@h", node.ErrClosedByPeer
				g.inbox <- tt.down
				if tt.forget {
					g.inbox <- Forget{"x@h"}
				}
				lost := time.Now()
				for _, look := range []struct {
					after time.Duration
					want  string
				}{{5 * time.Second, tt.soon}, {time.Hour, tt.late}} {
					time.Sleep(look.after)
					synctest.Wait()
					p, got := g.status("x@h"), ""
					if p.Node != "" {
						got = shown
						if !p.Since.Equal(lost) {
							t.Errorf("after %v: down since %v", look.after, p.Since.Sub(lost))
						}
					}
					if p.Missing {
						got = missed
					}
					if got != look.want {
						t.Errorf("after %v: %q, want %q", look.after, got, look.want)
					}
				}
			})
		})
	}
}

// TestLostServersAreBounded: pods that crash for ever do not fill the list.
func TestLostServersAreBounded(t *testing.T) {
	bubble(t, func(t *testing.T) {
		g := newRig(t)
		const pods = maxLost + 20
		// Slow dials mean fewer attempts, and each attempt makes the reconciler visit every node.
		g.set(func() { g.silent = 2 * time.Minute })
		for i := range pods {
			name := fmt.Sprintf("pod%d@h", i)
			g.set(func() { g.fails[name] = node.ErrNotRegistered })
			g.up(name, false)
			synctest.Wait()
			g.links.Note(node.NodeEvent{Node: name, Reason: node.ErrClosedByPeer})
			g.inbox <- LinkDown{Node: name, Server: true}
			time.Sleep(time.Second)
		}
		time.Sleep(time.Hour)
		synctest.Wait()
		if n := len(*g.r.options.Status.Load()); n != maxLost {
			t.Errorf("%d lost nodes are shown, want %d", n, maxLost)
		}
		if p := g.status(fmt.Sprintf("pod%d@h", pods-1)); p.Node == "" {
			t.Error("the latest is not")
		}
	})
}
