package ledger

import (
	"context"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/component/storage/store"
	"github.com/fjord-media/fjord/internal/state/nodes"
)

// world is a cluster on simulated time, with the one recording "c".
type world struct {
	nodes    []*node
	now      time.Time
	saved    []Part
	outcomes []store.Outcome
}

type node struct {
	keyFault error
	*Ledger
	world      *world
	root, name string
	open       int // parts without an outcome
	down       bool
	cutOff     bool     // it reaches only the nodes that are cut off too
	silent     []string // the nodes that it has not declared dead yet
	joiner     Joiner
}

func (n *node) Status() []store.Status        { return []store.Status{{Component: "c"}}[:min(n.open, 1)] }
func (n *node) Seal(s string) ([]byte, error) { return []byte(s), n.keyFault }
func (*node) Unseal(b []byte) (string, error) { return string(b), nil }

func newWorld(t *testing.T) *world {
	w := &world{now: time.Now()}
	for _, name := range []string{"a", "b", "c"} {
		n := &node{Ledger: &Ledger{}, world: w, root: t.TempDir(), name: name}
		n.restart()
		t.Cleanup(func() { n.close() })
		w.nodes = append(w.nodes, n)
	}
	return w
}

func (n *node) restart() {
	n.close()
	n.Ledger, n.down = &Ledger{}, false
	n.Open(Options{
		Root: n.root, Node: n.name, Uploads: n, Logger: slog.New(slog.DiscardHandler), Stored: func(_, _ string) bool { return false },
		Joiner: n.joiner, Report: func(o store.Outcome) { n.world.outcomes = append(n.world.outcomes, o) },
	})
}

// begin starts a part, and returns what completes it.
func (n *node) begin(continued bool) func() {
	w := n.world
	name := fmt.Sprint("part_", len(w.saved))
	w.saved = n.Note("r", "c", append(w.saved, n.NewPart(name)))
	n.open++
	return func() {
		n.Settle(store.Outcome{Room: "r", Component: "c", Kind: kind, Part: name, Location: "at/" + name, Continued: continued, Webhook: "hook", Excepted: n.joiner != nil})
		n.open--
	}
}

func (n *node) sync() {
	if !n.down {
		n.Sync(context.Background(), othersOf{node: n}, n.world.now)
	}
}

// othersOf is a cluster in which a node that is down has been declared dead.
type othersOf struct {
	nodes.Cluster
	node *node
}

func (c othersOf) Silent() []string { return c.node.silent }

func (c othersOf) Others() (runs []nodes.Run) {
	for _, o := range c.node.world.nodes {
		if c.node.reaches(o) {
			runs = append(runs, nodes.Run{Node: o.name})
		}
	}
	return runs
}

func (n *node) reaches(o *node) bool { return o != n && !o.down && o.cutOff == n.cutOff }

func (c othersOf) AskAll(ctx context.Context, _ string, request []byte) (replies []nodes.Reply) {
	for _, o := range c.node.world.nodes {
		if c.node.reaches(o) {
			body, err := o.Serve(ctx, request)
			replies = append(replies, nodes.Reply{Node: o.name, Body: body, Err: err})
		}
	}
	return replies
}

func (w *world) pass(d time.Duration) {
	for _, step := range []time.Duration{0, d} {
		w.now = w.now.Add(step)
		for _, n := range w.nodes {
			n.sync()
		}
	}
}

func (w *world) expect(t *testing.T, want string) {
	t.Helper()
	var got []string
	for _, o := range w.outcomes {
		switch {
		case o.Retrying:
			got = append(got, "retrying")
		case o.Err != nil:
			got = append(got, "failed")
		default:
			got = append(got, fmt.Sprint(o.Location, " of ", o.Parts, " to ", o.Webhook))
		}
	}
	if strings.Join(got, ", ") != want {
		t.Fatalf("got %q, want %q", got, want)
	}
}

// Uploads end in any order, nodes restart under new names, and a DELETE may reach two runs.
func TestOneNotification(t *testing.T) {
	for seed := range uint64(25) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			w, random := newWorld(t), rand.New(rand.NewPCG(seed, 0))
			pick := func() *node { return w.nodes[random.IntN(len(w.nodes))] }
			count, enders := 2+random.IntN(3), 1+random.IntN(2)
			var ends []func()
			for i := range count {
				ends = append(ends, pick().begin(i < count-enders))
			}
			w.pass(0)
			for _, i := range random.Perm(count) {
				w.expect(t, "")
				ends[i]()
				if n := pick(); random.IntN(2) == 0 {
					n.name += "x"
					n.restart()
				}
				w.now = w.now.Add(time.Duration(random.IntN(100)) * time.Minute)
				pick().sync()
			}
			w.pass(missingWait)
			w.expect(t, fmt.Sprint("at/part_0 of ", count, " to hook"))
			w.pass(2 * retention)
			if left := pick().Manifests(""); left != nil {
				t.Errorf("not expired: %+v", left)
			}
		})
	}
}

func TestNodeIsDownAtTheEnd(t *testing.T) {
	for outage, want := range map[time.Duration]string{period: "at/part_0 of 2 to hook", continueWait: "retrying, at/part_0 of 2 to hook", missingWait: "failed"} {
		w := newWorld(t)
		a := w.nodes[0]
		repair := a.begin(true)
		a.down = true
		w.nodes[1].begin(false)()
		w.pass(outage)
		a.restart()
		repair()
		w.pass(missingWait)
		w.expect(t, want)
	}
}

func TestDrainedNodeIsNotNeeded(t *testing.T) {
	w := newWorld(t)
	first, second := w.nodes[0].begin(true), w.nodes[1].begin(false)
	first()
	w.nodes[0].sync()
	w.nodes[0].down = true
	second()
	w.pass(0)
	w.expect(t, "at/part_0 of 2 to hook")
}

func TestNoRunFollows(t *testing.T) {
	w := newWorld(t)
	w.nodes[0].begin(true)()
	w.pass(period)
	w.expect(t, "")
	w.pass(continueWait)
	w.nodes[0].restart()
	w.pass(missingWait)
	w.expect(t, "at/part_0 of 0 to hook")
}

func TestDeletedBeforeTheMoveIsKnown(t *testing.T) {
	w := newWorld(t)
	first, second := w.nodes[0].begin(false), w.nodes[1].begin(false)
	first()
	second()
	w.pass(missingWait)
	w.expect(t, "at/part_0 of 0 to hook")
}

func TestStoredManifest(t *testing.T) {
	w := newWorld(t)
	if err := os.CopyFS(filepath.Join(w.nodes[0].root, Folder, "b@host"), os.DirFS("../../../../testdata/formats/parts-1")); err != nil {
		t.Fatal(err)
	}
	w.nodes[0].restart()
	w.pass(0)
	w.expect(t, "s3://b/r/part_2026-12-28 18:00:00.000000Z of 2 to ")
}
