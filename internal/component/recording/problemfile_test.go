package recording

import (
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"testing"

	"github.com/fjord-media/fjord/internal/component/storage/store"
)

func TestProblemStaysWithItsPart(t *testing.T) {
	const part = "part_2026-06-15 12:02:03.000000Z"
	l := &Library{Root: t.TempDir()}
	dir := filepath.Join(l.Root, Folder, "r", part)
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	expect := func(when, want string) {
		t.Helper()
		if s, err := (&Library{Root: l.Root}).Describe("r", part); err != nil || s.Problem != want || len(s.Files) != 1 {
			t.Errorf("%s: %+v, %v", when, s, err)
		}
	}
	must(os.CopyFS(dir, os.DirFS("../../../testdata/formats/problem-1")))
	must(os.WriteFile(filepath.Join(dir, ComposedName), []byte("media"), 0o644))
	expect("as it was stored", "the recording was interrupted, because its node stopped abruptly")

	o := store.Outcome{Room: "r", Location: filepath.Join(Folder, "r", part, "meeting.mp4")}
	must(l.KeepProblem(o))
	expect("after a whole result", "")

	o.Err, o.Problem = errors.New("the disk is full"), "video is left out"
	journal := filepath.Join(dir, "upload.json")
	must(os.WriteFile(journal, []byte(`{"version":6,"problem":"video is left out"}`), 0o644))
	must(l.KeepProblem(o))
	expect("before its upload, which would take the file along", "video is left out")

	must(os.Remove(journal))
	must(l.KeepProblem(o))
	expect("after a failure", "the disk is full; video is left out")

	Joiner{Library: l, Logger: slog.New(slog.DiscardHandler)}.Release("r", part)
	if l.Has("r", part) {
		t.Error("the problem keeps a part that the meeting file has replaced")
	}
}
