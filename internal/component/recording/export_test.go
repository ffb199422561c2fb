package recording

import (
	"errors"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"testing"
)

const (
	earlierPart = partPrefix + "2027-01-01 12:00:00.000000Z"
	laterPart   = partPrefix + "2027-01-02 12:00:00.000000Z"
)

// exportTalk stores a finished part whose meeting file has the path calls/talk.ogg.
func exportTalk(t *testing.T, l *Library, part, content string) {
	t.Helper()
	f := l.begin("r", part, slog.Default())
	defer l.end("r", part)
	err := errors.Join(os.WriteFile(filepath.Join(f.path, "meeting.ogg"), []byte(content), 0o644), l.export(f, "meeting.ogg", "calls/talk.ogg"))
	if err != nil {
		t.Fatal(err)
	}
}

// withoutLinks copies a library as cp -r does.
func withoutLinks(t *testing.T, l *Library) *Library {
	t.Helper()
	copied := &Library{Root: t.TempDir()}
	err := os.CopyFS(copied.Root, os.DirFS(l.Root))
	if err != nil {
		t.Fatal(err)
	}
	return copied
}

func TestDeletionRemovesOnlyItsOwnExport(t *testing.T) {
	for name, c := range map[string]struct {
		beforeMove, afterMove string // the content of a later recording with the same path
	}{
		"the only one":               {},
		"replaced before the move":   {beforeMove: "other"},
		"replaced by an equal later": {afterMove: "first"},
	} {
		l := &Library{Root: t.TempDir()}
		exportTalk(t, l, earlierPart, "first")
		if c.beforeMove != "" {
			exportTalk(t, l, laterPart, c.beforeMove)
		}
		l = withoutLinks(t, l)
		if c.afterMove != "" {
			exportTalk(t, l, laterPart, c.afterMove)
		}

		err := l.Delete("r", earlierPart)
		left, _ := os.ReadFile(filepath.Join(l.Root, ExportFolder, "calls/talk.ogg"))
		if err != nil || string(left) != c.beforeMove+c.afterMove {
			t.Errorf("%s: the path has %q: %v", name, left, err)
		}
	}
}

// A link to itself stands for a folder that is closed to the server, because no mode stops root.
func TestDeletionFailsWhileACopyWouldStay(t *testing.T) {
	for _, closed := range []string{ExportFolder + "/calls", KeptFolder + "/r", KeptFolder + "/r/" + earlierPart + "/" + exportList} {
		l := &Library{Root: t.TempDir()}
		exportTalk(t, l, earlierPart, "first")
		path, aside := filepath.Join(l.Root, closed), filepath.Join(l.Root, "aside")
		err := errors.Join(os.Rename(path, aside), os.Symlink(path, path))
		if err != nil {
			t.Fatal(err)
		}

		err = l.Delete("r", earlierPart)
		if err == nil || errors.Is(err, fs.ErrNotExist) {
			t.Errorf("with %s closed: %v", closed, err)
		}

		err = errors.Join(os.Remove(path), os.Rename(aside, path), l.Delete("r", earlierPart))
		left, _ := os.ReadDir(filepath.Join(l.Root, ExportFolder, "calls"))
		if err != nil || len(left) > 0 {
			t.Errorf("a retry with %s open leaves %v: %v", closed, left, err)
		}
	}
}
