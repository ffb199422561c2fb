package recording

import (
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/fjord-media/fjord/internal/base/durable"
	"github.com/fjord-media/fjord/internal/component"
	"github.com/fjord-media/fjord/internal/component/storage/ledger"
	"github.com/fjord-media/fjord/internal/component/storage/store"
)

// problemName is a file in a part's directory, with what its media lack. It takes over from the journal,
// so it is copied and deleted with the part, and never uploaded.
const problemName = "problem.txt"

// maxProblemFile bounds what is read of it.
const maxProblemFile = 4096

// KeepProblem stores the problem and the failure of an outcome with its files, if those stay on this node's disk.
// A later outcome replaces an earlier one: that of a meeting file covers all parts.
func (l *Library) KeepProblem(o store.Outcome) error {
	names := strings.Split(filepath.ToSlash(o.Location), "/") // the folder, the room, the part, and perhaps a file
	isOnDisk := !o.Uploaded && len(names) >= 3 && (names[0] == Folder || names[0] == KeptFolder)
	if !isOnDisk || o.Kind == ledger.MeetingKind { // the ledger adds the problems to that outcome
		return nil
	}
	dir := l.Directory(o.Room, names[2])
	if dir == "" || store.Pending(dir) || !hasListedFile(dir) {
		return nil
	}

	text, name := o.Problem, filepath.Join(dir, problemName)
	if o.Err != nil {
		text = component.JoinProblems(o.Err.Error(), text)
	}
	if text != "" {
		return durable.WriteFile(name, []byte(text+"\n"), 0o644)
	}
	return store.RemoveIfPresent(name)
}

func hasListedFile(dir string) bool {
	entries, _ := os.ReadDir(dir)
	return slices.ContainsFunc(entries, func(e fs.DirEntry) bool { return listed(e.Name()) })
}

// problemIn reads a part's problem, also while it is written or uploaded.
func problemIn(dir string) string {
	var text []byte
	if file, err := os.OpenInRoot(dir, problemName); err == nil { // most parts have none
		defer file.Close()
		text, _ = io.ReadAll(io.LimitReader(file, maxProblemFile))
	}
	return component.JoinProblems(strings.TrimSpace(string(text)), store.ProblemIn(dir))
}
