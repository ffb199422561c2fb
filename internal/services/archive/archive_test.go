package archive

import (
	"bytes"
	"context"
	"errors"
	"io"
	"io/fs"
	"log/slog"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/state/nodes"
	"github.com/fjord-media/fjord/internal/testkit/powerloss"
)

// testNode is a node with a disk of its own.
type testNode struct {
	Node
	t       *testing.T
	files   string // of all its recordings
	stored  []Recording
	live    bool
	pending bool
	err     error // of every request to it

	named, described int // how many recordings were read
}

func (n *testNode) Names(room string) (names []Recording, _ error) {
	for _, r := range n.stored {
		if room == "" || r.Room == room {
			names = append(names, Recording{Room: r.Room, Part: r.Part, Started: r.Started})
		}
	}
	n.named += len(names)
	return names, nil
}

func (n *testNode) Newest(limit int, also map[[2]string]bool, inRoom func(string) bool) (names []Recording, omitted int, _ error) {
	for _, r := range slices.SortedFunc(slices.Values(n.stored), newestFirst) {
		switch name := (Recording{Room: r.Room, Part: r.Part, Started: r.Started}); {
		case inRoom != nil && !inRoom(r.Room):
		case also[[2]string{r.Room, r.Part}]:
			names = append(names, name)
		case limit > 0:
			names, limit = append(names, name), limit-1
		default:
			omitted++
		}
	}
	n.named += len(names)
	return names, omitted, nil
}

func (n *testNode) Describe(room, part string) (Recording, error) {
	n.described++
	for _, r := range n.stored {
		if r.Room == room && r.Part == part {
			return r, nil
		}
	}
	return Recording{}, fs.ErrNotExist
}

func (n *testNode) Open(_, _, name string) (*os.File, error) { return os.OpenInRoot(n.files, name) }

func (n *testNode) Delete(_, part string) error {
	n.stored = slices.DeleteFunc(n.stored, func(r Recording) bool { return r.Part == part })
	return nil
}

func (n *testNode) record(room, part string, second int64, state State) {
	n.stored = append(n.stored, Recording{Room: room, Part: part, Started: time.Unix(second, 0), State: state})
}

func (n *testNode) write(name string, content []byte) {
	if err := os.WriteFile(filepath.Join(n.files, name), content, 0o600); err != nil {
		n.t.Fatal(err)
	}
}

func (n *testNode) stream(room string) {
	if err := os.Mkdir(filepath.Join(n.Streams, room), 0o700); err != nil {
		n.t.Fatal(err)
	}
}

func (n *testNode) hasStream(room string) bool { return n.streamState(room) != "" }

type testPeers []*testNode

func (testPeers) Self() nodes.Run     { return nodes.Run{Node: "a"} }
func (testPeers) Others() []nodes.Run { return nil }
func (testPeers) Lost(nodes.Run) bool { return false }

func (testPeers) Expected() []nodes.Member { return nil }

func (p testPeers) Silent() (names []string) {
	for _, n := range p {
		if errors.Is(n.err, nodes.ErrSilent) {
			names = append(names, n.Name)
		}
	}
	return names
}

func (p testPeers) AskAll(ctx context.Context, question string, args []byte) (replies []nodes.Reply) {
	for _, n := range p {
		body, err := p.Ask(ctx, n.Name, question, args)
		if !errors.Is(err, nodes.ErrSilent) {
			replies = append(replies, nodes.Reply{Node: n.Name, Body: body, Err: err})
		}
	}
	return replies
}

func (p testPeers) Ask(ctx context.Context, node, question string, args []byte) ([]byte, error) {
	n := p[slices.IndexFunc(p, func(n *testNode) bool { return n.Name == node })]
	if n.err != nil {
		return nil, n.err
	}
	return n.Handlers()[question](ctx, args)
}

// threeNodes is a spanning cluster as node a sees it, and a's log.
func threeNodes(t *testing.T) (archive *Archive, a, b, c *testNode, log *bytes.Buffer) {
	node := func(name string) *testNode {
		n := &testNode{t: t, files: t.TempDir()}
		n.Node = Node{
			Name: name, Address: name + ":1", Library: n, Streams: t.TempDir(),
			Live: func(string) bool { return n.live }, Pending: func(string) bool { return n.pending },
		}
		return n
	}
	a, b, c, log = node("a"), node("b"), node("c"), &bytes.Buffer{}
	return &Archive{Own: a.Node, Nodes: testPeers{b, c}, Spanning: true, Logger: slog.New(slog.NewTextHandler(log, nil))}, a, b, c, log
}

func expect(t *testing.T, what string, got, want error) {
	t.Helper()
	if !errors.Is(got, want) {
		t.Errorf("%s: %v, want %v", what, got, want)
	}
}

func TestSilentNodesAreMissingButFishjamNodesAreNot(t *testing.T) {
	archive, _, b, c, _ := threeNodes(t)
	b.err, c.err = nodes.ErrFishjam, nodes.ErrSilent
	if got := archive.List(t.Context(), "", "", 0, 9).Missing; !slices.Equal(got, []Failure{{"c", nodes.ErrSilent}}) {
		t.Errorf("missing: %v", got)
	}
	_, err := archive.StreamAddress(t.Context(), "r")
	expect(t, "a stream that the silent node may have", err, ErrNodeFailed)
}

func TestListMergesNodes(t *testing.T) {
	archive, a, b, c, _ := threeNodes(t)
	a.record("r", "1", 1, Finished)
	a.record("r", "4", 4, Finished) // b writes it to a volume that both share
	b.record("r", "2", 2, Finished)
	b.record("other", "3", 3, Finished)
	b.record("r", "4", 4, Running)
	c.err = nodes.ErrUnsupported
	for _, q := range []struct {
		room          string
		offset, limit int
		want          string
		total         int
	}{{"", 0, 9, "b4 b3 b2 a1", 4}, {"", 1, 2, "b3 b2", 4}, {"r", 0, 2, "b4 b2", 3}, {"", 7, 1, "", 4}} {
		page := archive.List(t.Context(), q.room, "", q.offset, q.limit)
		var got []string
		for _, r := range page.Recordings {
			got = append(got, r.Node+r.Part)
		}
		if strings.Join(got, " ") != q.want || page.Total != q.total || !slices.Equal(page.Missing, []Failure{{"c", ErrUnsupported}}) {
			t.Errorf("%+v: %v of %d, missing %v", q, got, page.Total, page.Missing)
		}
	}
}

func TestDeleteStreamOnAllNodes(t *testing.T) {
	archive, a, b, c, _ := threeNodes(t)
	a.stream("r")
	b.stream("r")
	b.stream("other")
	b.live = true
	expect(t, "live on b", archive.DeleteStream(t.Context(), "r", true), ErrRunning)
	expect(t, "only live", archive.DeleteStream(t.Context(), "other", true), fs.ErrNotExist)
	b.live, b.pending = false, true
	expect(t, "pending on b", archive.DeleteStream(t.Context(), "r", false), ErrUploading)
	if !a.hasStream("r") || !b.hasStream("r") {
		t.Fatal("a refused request deleted a part")
	}
	c.live = true // a stream that is not stored is no obstacle
	expect(t, "forced", archive.DeleteStream(t.Context(), "r", true), nil)
	if a.hasStream("r") || b.hasStream("r") || !b.hasStream("other") {
		t.Error("the wrong streams are left")
	}
	for _, room := range []string{"r", "", ".", "..", "other/."} {
		expect(t, "room "+room, archive.DeleteStream(t.Context(), room, true), fs.ErrNotExist)
	}
}

func TestDeleteStreamWithoutSpanningIsLocal(t *testing.T) {
	archive, a, b, _, _ := threeNodes(t)
	archive.Spanning = false
	a.stream("r")
	b.stream("r")
	expect(t, "delete", archive.DeleteStream(t.Context(), "r", false), nil)
	if address, err := archive.StreamAddress(t.Context(), "r"); address != "b:1" {
		t.Errorf("the stream is now at %q: %v", address, err)
	}
}

func TestLatestStreamIsNeverAnEarlierLife(t *testing.T) {
	archive, a, b, c, _ := threeNodes(t)
	archive.Routed = true
	a.stream("r")
	b.stream("r")
	archive.Own.Life = func(string) (int64, bool) { return 5, false }
	b.Life = func(string) (int64, bool) { return 7, b.live }
	b.Earlier = func(string) bool { return b.live }

	if address, life, err := archive.LatestStream(t.Context(), "r"); address != "b:1" || life != 7 {
		t.Errorf("life %d at %q: %v", life, address, err)
	}

	b.live = true
	_, _, err := archive.LatestStream(t.Context(), "r")
	expect(t, "while the latest is live", err, fs.ErrNotExist)

	b.live, c.err = false, nodes.ErrSilent
	_, _, err = archive.LatestStream(t.Context(), "r")
	expect(t, "while a node is silent", err, ErrNodeFailed)

	c.err, archive.Down = nil, func() []string { return []string{"d@h"} }
	_, _, err = archive.LatestStream(t.Context(), "r")
	expect(t, "while a node is down", err, ErrNodeFailed)

	archive.Routed = false
	if address, life, err := archive.LatestStream(t.Context(), "r"); address != "a:1" || life != 5 {
		t.Errorf("without routing: life %d at %q: %v", life, address, err)
	}
}

func TestDeleteStreamNamesNodesThatItMissed(t *testing.T) {
	archive, a, b, c, _ := threeNodes(t)
	a.stream("r")
	b.stream("r")
	b.err, c.err = context.DeadlineExceeded, nodes.ErrUnsupported
	err := archive.DeleteStream(t.Context(), "r", false)
	if !errors.Is(err, ErrNodeFailed) || !strings.HasSuffix(err.Error(), "(b: context deadline exceeded)") || a.hasStream("r") {
		t.Errorf("while b is silent: %v", err)
	}
	expect(t, "again", archive.DeleteStream(t.Context(), "r", false), ErrNodeFailed)
	b.err = nil
	expect(t, "once b answers", archive.DeleteStream(t.Context(), "r", false), nil)
	if b.hasStream("r") {
		t.Error("b still has it")
	}
}

func TestDeleteRecordingOfAnotherNode(t *testing.T) {
	archive, _, b, c, _ := threeNodes(t)
	b.stream("r")
	b.record("r", "running", 1, Running)
	b.record("r", "uploading", 2, Uploading)
	expect(t, "running", archive.Delete(t.Context(), "r", "running", true), ErrRunning)
	expect(t, "uploading", archive.Delete(t.Context(), "r", "uploading", false), ErrUploading)
	expect(t, "another room", archive.Delete(t.Context(), "x", "uploading", true), fs.ErrNotExist)
	expect(t, "no part", archive.Delete(t.Context(), "r", "", true), fs.ErrNotExist)
	c.err = context.DeadlineExceeded
	expect(t, "forced", archive.Delete(t.Context(), "r", "uploading", true), nil)
	expect(t, "c may have it", archive.Delete(t.Context(), "r", "uploading", true), ErrNodeFailed)
	if len(b.stored) != 1 || !b.hasStream("r") {
		t.Errorf("left: %v", b.stored)
	}
}

func TestDownloadFromAnotherNode(t *testing.T) {
	archive, _, _, c, log := threeNodes(t)
	content := make([]byte, 2*chunkSize+1234)
	_, _ = rand.NewChaCha8([32]byte{}).Read(content)
	c.write("a.mp4", content)
	file, err := archive.Open(t.Context(), "r", "p", "a.mp4")
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	from := func(offset int64) ([]byte, error) {
		if _, err := file.Seek(offset, io.SeekStart); err != nil {
			return nil, err
		}
		return io.ReadAll(file)
	}
	c.write("a.mp4", append(slices.Clone(content), "grown"...))
	for _, offset := range []int64{0, chunkSize - 1, int64(len(content)) - 1, 7} {
		if got, err := from(offset); err != nil || !bytes.Equal(got, content[offset:]) {
			t.Errorf("from %d: %d bytes, %v", offset, len(got), err)
		}
	}
	c.write("a.mp4", append([]byte("replaced"), content...))
	_, err = from(0)
	expect(t, "replaced", err, errReplaced)
	if !strings.Contains(log.String(), errReplaced.Error()) {
		t.Errorf("log: %s", log)
	}
	_, err = archive.Open(t.Context(), "r", "p", "none.mp4")
	expect(t, "no such file", err, fs.ErrNotExist)
}

func TestRelaysAreBounded(t *testing.T) {
	archive, a, b, _, _ := threeNodes(t)
	a.write("own.mp4", nil)
	b.write("a.mp4", nil)
	var last Download
	var err error
	for range MaxRelays {
		if last, err = archive.Open(t.Context(), "r", "p", "a.mp4"); err != nil {
			t.Fatal(err)
		}
	}
	_, err = archive.Open(t.Context(), "r", "p", "a.mp4")
	expect(t, "one more", err, ErrBusy)
	own, err := archive.Open(t.Context(), "r", "p", "own.mp4")
	if err != nil {
		t.Fatal(err)
	}
	expect(t, "close", errors.Join(own.Close(), last.Close()), nil)
	_, err = archive.Open(t.Context(), "r", "p", "a.mp4")
	expect(t, "after one has ended", err, nil)
}

func TestListNamesNodesThatAreDown(t *testing.T) {
	archive, _, b, _, _ := threeNodes(t)
	b.err, archive.Down = errors.New("timeout"), func() []string { return []string{b.Name, "down"} }
	if missing := archive.List(t.Context(), "", "", 0, 1).Missing; len(missing) != 2 || missing[1].Node != "down" {
		t.Errorf("missing: %v", missing)
	}
}

func TestDeletedStreamStaysDeletedAfterAPowerLoss(t *testing.T) {
	archive, a, _, _, _ := threeNodes(t)
	a.stream("r")
	disk := powerloss.Watch(t, a.Streams)
	expect(t, "delete", archive.DeleteStream(t.Context(), "r", false), nil)
	_, err := os.Stat(filepath.Join(disk.Synced(), "r"))
	expect(t, "the stream after a power loss", err, os.ErrNotExist)
}
