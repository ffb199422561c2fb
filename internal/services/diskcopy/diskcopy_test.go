package diskcopy

import (
	"context"
	"errors"
	"io/fs"
	"log/slog"
	"maps"
	"math"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/fjord-media/fjord/internal/base/run"
	"github.com/fjord-media/fjord/internal/component/recording"
	"github.com/fjord-media/fjord/internal/services/archive"
	"github.com/fjord-media/fjord/internal/state/nodes"
	"github.com/fjord-media/fjord/internal/testkit/powerloss"
)

const part = "part_2026-12-26 01:02:03.000000Z"

// testNode is one of two connected nodes.
type testNode struct {
	nodes.Cluster
	disk     *Disk
	name     string
	other    *testNode
	draining atomic.Bool
	// onRead gets each chunk that this node has read from the other.
	onRead func(chunk []byte) error
}

func (n *testNode) Self() nodes.Run     { return nodes.Run{Node: n.name} }
func (n *testNode) Others() []nodes.Run { return []nodes.Run{{Node: n.other.name}} }

func (*testNode) Silent() []string                                     { return nil }
func (*testNode) AskAll(context.Context, string, []byte) []nodes.Reply { return nil }

func (n *testNode) Ask(ctx context.Context, _, request string, args []byte) ([]byte, error) {
	handlers := n.other.disk.Handlers()
	maps.Copy(handlers, n.other.disk.Archive.Own.Handlers())
	response, err := handlers[request](ctx, args)
	if err == nil && request == "recordings_read" && n.onRead != nil {
		err = n.onRead(response)
	}
	return response, err
}

type noLibrary struct{ archive.Library }

func (noLibrary) Open(string, string, string) (*os.File, error) { return nil, fs.ErrNotExist }

func pair(t *testing.T, roots ...string) (a, b *testNode) {
	a, b = &testNode{name: "a"}, &testNode{name: "b"}
	a.other, b.other = b, a
	roots = append(roots, t.TempDir(), t.TempDir())
	for i, n := range []*testNode{a, b} {
		log, root := slog.New(slog.DiscardHandler), roots[i]
		n.disk = &Disk{
			Root: root, Sources: filepath.Join(root, "sources"), Library: &recording.Library{Root: root}, Cluster: n, Draining: n.draining.Load,
			Group: run.NewGroup(t.Context(), "copies", log), Logger: log, Space: func() int64 { return math.MaxInt64 },
		}
		n.disk.Archive = &archive.Archive{Own: archive.Node{Streams: filepath.Join(root, "recordings"), Library: noLibrary{}, OpenAny: n.disk.Open}, Nodes: n, Logger: log}
	}
	return a, b
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func (n *testNode) write(t *testing.T, name, content string) {
	name = filepath.Join(n.disk.Root, name)
	must(t, os.MkdirAll(filepath.Dir(name), 0o755))
	must(t, os.WriteFile(name, []byte(content), 0o644))
}

func (n *testNode) files(t *testing.T) map[string]string {
	files := map[string]string{}
	must(t, fs.WalkDir(os.DirFS(n.disk.Root), ".", func(name string, e fs.DirEntry, err error) error {
		if err == nil && !e.IsDir() {
			var content []byte
			content, err = os.ReadFile(filepath.Join(n.disk.Root, name))
			files[name] = string(content)
		}
		return err
	}))
	return files
}

func (n *testNode) unshared(t *testing.T) []Item {
	s, err := n.disk.Survey(t.Context())
	must(t, err)
	return s.Unshared
}

func (n *testNode) send(ctx context.Context, i Item) (string, error) {
	return n.disk.Send(ctx, i, n.other.name, func(int64) {})
}

func TestCopies(t *testing.T) {
	a, b := pair(t)
	video := strings.Repeat("0123456789abcde", 100_000)
	for name, content := range map[string]string{
		"raw_recordings/r/" + part + "/uploader.mp4": video, "raw_recordings/r/" + part + "/empty.ogg": "", "raw_recordings/r/" + part + "/upload.json": "secret",
		"recordings/r/index.m3u8": "ours", "recordings/s/index.m3u8": "s", "recordings/s/upload-2.json.progress": "1", "sources/x/music.ogg": "m", "sources/both.ogg": "b",
	} {
		a.write(t, name, content)
	}
	b.write(t, "recordings/r/index.m3u8", "unrelated")
	b.write(t, "sources/both.ogg", "b")
	items := a.unshared(t)
	if len(items) != 4 || items[3].String() != "source file x/music.ogg" {
		t.Fatalf("unshared: %v", items)
	}
	want := b.files(t)
	for _, i := range items[:3] {
		id, err := a.send(t.Context(), i)
		if must(t, err); id != i.Room {
			want["recordings/"+id+"/index.m3u8"] = "ours"
		}
	}
	want["recordings/s/index.m3u8"] = "s"
	for _, top := range []string{"kept_recordings", "raw_recordings"} {
		want[top+"/r/"+part+"/uploader.mp4"], want[top+"/r/"+part+"/empty.ogg"] = video, ""
	}
	if got := b.files(t); !maps.Equal(got, want) || len(got) != 8 {
		t.Errorf("the target has %.20q", got)
	}
	if left := a.unshared(t); len(left) != 1 {
		t.Errorf("unshared after the copies: %v", left)
	}

	a.write(t, "raw_recordings/r/"+part+"/later.mp4", "later")
	a.write(t, "raw_recordings/r/"+part+"/exports.txt", "later.mp4\tchosen/name.mp4\n")
	_, err := a.send(t.Context(), a.unshared(t)[0])
	if must(t, err); b.files(t)["raw_recordings/r/"+part+"/later.mp4"] != "later" || b.files(t)["meeting_files/chosen/name.mp4"] != "later" {
		t.Error("a file that was added later is missing, or is not exported")
	}
	if b.draining.Store(true); len(a.unshared(t)) != 5 {
		t.Error("the copies on a draining node count")
	}
}

func TestShareCopiesOneFileOnce(t *testing.T) {
	a, b := pair(t)
	a.write(t, "kept_recordings/r/"+part+"/composed.mp4", "video")
	a.write(t, "kept_recordings/r/"+part+"/peer.mp4", "awaits its upload")
	for range 2 {
		holder, err := a.disk.Share(t.Context(), "r", part, "composed.mp4", "absent")
		must(t, err)
		if got := b.files(t); holder.Name != "b" || len(got) != 2 || got["kept_recordings/r/"+part+"/composed.mp4"] != "video" {
			t.Errorf("%q has %q", holder.Name, got)
		}
		b.onRead = func([]byte) error { return errors.New("a second copy") }
	}
	if _, err := a.disk.Share(t.Context(), "r", part, "deleted.mp4", "b"); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("a deleted file: %v", err)
	}
	b.draining.Store(true)
	if _, err := a.disk.Share(t.Context(), "r", part, "composed.mp4", "b"); err == nil || !strings.Contains(err.Error(), "draining") {
		t.Errorf("with a draining node: %v", err)
	}
}

func TestFailedCopyLeavesNothing(t *testing.T) {
	for want, fault := range map[string]func(a, b *testNode, chunk []byte) error{
		"differs from the source": func(_, _ *testNode, chunk []byte) error { chunk[0]++; return nil },
		"connection lost":         func(_, _ *testNode, _ []byte) error { return errors.New("connection lost") },
		"no space":                func(_, b *testNode, _ []byte) error { b.disk.Space = func() int64 { return 0 }; return nil },
		"it is draining":          func(_, b *testNode, _ []byte) error { b.draining.Store(true); return nil },
		fs.ErrNotExist.Error():    func(a, _ *testNode, _ []byte) error { return os.RemoveAll(a.disk.Root) },
	} {
		for _, file := range []string{"kept_recordings/r/" + part + "/a.mp4", "recordings/r/a.m4s"} {
			a, b := pair(t)
			a.write(t, file, strings.Repeat("x", spaceStep+1))
			b.onRead = func(chunk []byte) error { return fault(a, b, chunk) }
			if _, err := a.send(t.Context(), a.unshared(t)[0]); err == nil || !strings.Contains(err.Error(), want) {
				t.Errorf("%s: %v, want %q", file, err, want)
			}
			if left := b.files(t); len(left) > 0 {
				t.Errorf("%s, %s: the target has %.20q", file, want, left)
			}
		}
	}
}

func TestAbandonedCopyEnds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, b := pair(t)
		a.write(t, "recordings/r/a.m4s", strings.Repeat("x", 4*spaceStep))
		b.onRead = func([]byte) error { time.Sleep(3 * time.Second); return nil }
		ctx, cancel := context.WithTimeout(t.Context(), 5*time.Second)
		defer cancel()
		if _, err := a.send(ctx, a.unshared(t)[0]); !errors.Is(err, context.DeadlineExceeded) {
			t.Error(err)
		}
		if ids, _ := b.disk.Archive.Own.StreamIDs(); len(ids) > 0 {
			t.Errorf("an unfinished copy is listed: %q", ids)
		}
		b.write(t, "kept_recordings/.incoming/killed/a.mp4", "x")
		if b.disk.Clean(); len(b.files(t)) != 1 {
			t.Errorf("want only the running copy: %.20q", b.files(t))
		}
		if time.Sleep(time.Minute); len(b.files(t)) > 0 {
			t.Errorf("the target has %.20q", b.files(t))
		}
	})
}

func TestNodesThatShareAFolder(t *testing.T) {
	root := t.TempDir()
	a, _ := pair(t, root, root)
	a.write(t, "recordings/r/a.m4s", "x")
	if left := a.unshared(t); len(left) > 0 || len(a.files(t)) != 1 {
		t.Errorf("unshared: %v, files: %q", left, a.files(t))
	}
}

// The source may be switched off as soon as it has the receipt.
func TestCopiesSurviveAPowerLoss(t *testing.T) {
	disk := powerloss.New(t)
	a, _ := pair(t, t.TempDir(), disk.Root)
	for _, name := range []string{"recordings/r/index.m3u8", "raw_recordings/r/" + part + "/first.mp4", "raw_recordings/r/" + part + "/later.mp4"} {
		a.write(t, name, "content")
		_, err := a.send(t.Context(), a.unshared(t)[0])
		must(t, err)
		disk.ExpectAllSynced()
	}
}
