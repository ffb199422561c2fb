package archive

import (
	"errors"
	"io/fs"
	"slices"
	"testing"

	"github.com/fjord-media/fjord/internal/state/nodes"
)

func TestDeletionWhileANodeMayHaveACopy(t *testing.T) {
	for name, leave := range map[string]func(*Archive, *testNode){
		"silent": func(_ *Archive, c *testNode) { c.err = nodes.ErrSilent },
		"down": func(archive *Archive, _ *testNode) {
			archive.Nodes, archive.Down = archive.Nodes.(testPeers)[:1], func() []string { return []string{"c"} }
		},
	} {
		t.Run(name, func(t *testing.T) {
			archive, a, b, c, _ := threeNodes(t)
			for _, n := range []*testNode{a, c} {
				n.record("r", "copied", 1, Finished)
				n.record("r", "forced", 2, Finished)
				n.stream("copied")
				n.stream("forced")
			}
			leave(archive, c)

			for _, attempt := range []string{"first", "repeated"} {
				expect(t, attempt, archive.Delete(t.Context(), "r", "copied", false), ErrNodeFailed)
				expect(t, attempt+" of the stream", archive.DeleteStream(t.Context(), "copied", false), ErrNodeFailed)
			}
			expect(t, "forced", archive.Delete(t.Context(), "r", "forced", true), nil)
			expect(t, "forced stream", archive.DeleteStream(t.Context(), "forced", true), nil)
			if len(a.stored) > 0 || a.hasStream("copied") {
				t.Errorf("the node that responds still has %v", a.stored)
			}

			archive.Nodes, archive.Down, c.err = testPeers{b, c}, nil, nil
			expect(t, "after the return", archive.Delete(t.Context(), "r", "copied", false), nil)
			expect(t, "at last", archive.Delete(t.Context(), "r", "copied", false), fs.ErrNotExist)
		})
	}
}

func TestNodesThatFailNoDeletion(t *testing.T) {
	archive, a, _, _, _ := threeNodes(t)
	archive.Down = func() []string { return []string{"d"} }
	expect(t, "forced, and not found", archive.Delete(t.Context(), "r", "1", true), fs.ErrNotExist)

	a.record("r", "1", 1, Finished)
	archive.Removed = func(node string) bool { return node == "d" }
	expect(t, "a node that has left for good", archive.Delete(t.Context(), "r", "1", false), nil)
}

func TestDeletionOfACopiedStreamWithoutSpanning(t *testing.T) {
	for _, routed := range []bool{false, true} {
		archive, a, b, c, _ := threeNodes(t)
		for n, digest := range map[*testNode]string{a: "copied", b: "unrelated", c: "copied"} {
			n.Digest = func(string) string { return digest }
			n.stream("r")
			n.stream("forced")
		}
		archive.Own, archive.Spanning, archive.Routed = a.Node, false, routed

		c.err = nodes.ErrSilent
		expect(t, "while the copy's node is silent", archive.DeleteStream(t.Context(), "r", false), ErrNodeFailed)
		expect(t, "forced", archive.DeleteStream(t.Context(), "forced", true), nil)
		if !a.hasStream("r") || a.hasStream("forced") || !b.hasStream("forced") {
			t.Errorf("routed: %t; the wrong streams are deleted while a node is silent", routed)
		}

		c.err = nil
		expect(t, "after its return", archive.DeleteStream(t.Context(), "r", false), nil)
		if a.hasStream("r") || c.hasStream("r") || !b.hasStream("r") {
			t.Errorf("routed: %t; a, b and c have the stream: %t, %t, %t", routed, a.hasStream("r"), b.hasStream("r"), c.hasStream("r"))
		}
	}
}

func TestIncompleteDeletionNamesItsNodes(t *testing.T) {
	archive, a, b, c, _ := threeNodes(t)
	c.err = nodes.ErrSilent
	for _, n := range []*testNode{a, b} {
		n.record("r", n.Name, 1, Finished)
		n.stream("r")
	}
	archive.Own.Continued = func(string) []Recording {
		parts := []Part{{Name: "a", Node: "a", State: Unavailable}, {Name: "b", Node: "b", State: Unavailable}, {Name: "c", Node: "c", State: Unavailable}}
		return []Recording{{Room: "r", Component: "id", Part: "a", State: Finished, Parts: parts}}
	}

	for what, err := range map[string]error{"parts": archive.Delete(t.Context(), "r", "a", false), "stream": archive.DeleteStream(t.Context(), "r", false)} {
		e, _ := errors.AsType[*NodeError](err)
		if e == nil || !slices.Equal(e.DeletedOn, []string{"a", "b"}) || len(e.Missing) != 1 || e.Missing[0].Node != "c" {
			t.Errorf("%s: %#v", what, err)
		}
	}
}
