package recordings

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/component/recording"
	"github.com/fjord-media/fjord/internal/services/archive"
	"github.com/fjord-media/fjord/internal/state/nodes"
)

// otherArchive is a cluster with one further node.
type otherArchive struct {
	nodes.Cluster
	node archive.Node
}

func (otherArchive) Expected() []nodes.Member { return nil }
func (otherArchive) Silent() []string         { return nil }

func (o otherArchive) AskAll(ctx context.Context, question string, args []byte) []nodes.Reply {
	body, err := o.node.Handlers()[question](ctx, args)
	return []nodes.Reply{{Node: o.node.Name, Body: body, Err: err}}
}

// nodeWithRecordings has a room for each.
func nodeWithRecordings(t testing.TB, name string, count int) archive.Node {
	library := &recording.Library{Root: t.TempDir()}
	for i := range count {
		part := time.Unix(int64(i), 0).UTC().Format("part_2006-01-02 15:04:05.000000Z")
		if err := os.MkdirAll(filepath.Join(library.Root, recording.KeptFolder, fmt.Sprint(name, i), part), 0o700); err != nil {
			t.Fatal(err)
		}
	}
	if err := library.Rescan(); err != nil {
		t.Fatal(err)
	}
	return archive.Node{Name: name, Library: archiveLibrary{Library: library}}
}

func firstPage(t testing.TB, a *archive.Archive, total int) func() {
	return func() {
		if page := a.List(t.Context(), "", "", 0, 20); page.Total != total || len(page.Recordings) != 20 {
			t.Fatalf("%d of %d recordings, want 20 of %d: %v", len(page.Recordings), page.Total, total, page.Missing)
		}
	}
}

func TestPageReadsNoOtherRecording(t *testing.T) {
	allocations := func(count int) float64 {
		a := &archive.Archive{Own: nodeWithRecordings(t, "a", count), Nodes: otherArchive{node: nodeWithRecordings(t, "b", count)}}
		return testing.AllocsPerRun(5, firstPage(t, a, 2*count))
	}
	if few, many := allocations(100), allocations(500); many > 1.1*few {
		t.Errorf("%v allocations with 100 recordings, and %v with 500", few, many)
	}
}

func BenchmarkPage(b *testing.B) {
	for _, count := range []int{200, 20_000} {
		own, other := nodeWithRecordings(b, "a", count), nodeWithRecordings(b, "b", count)
		for i, a := range []*archive.Archive{{Own: own}, {Own: own, Nodes: otherArchive{node: other}}} {
			b.Run(fmt.Sprintf("nodes=%d/%d", i+1, count), func(b *testing.B) {
				list := firstPage(b, a, (i+1)*count)
				for b.Loop() {
					list()
				}
			})
		}
	}
}
