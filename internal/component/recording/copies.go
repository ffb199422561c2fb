package recording

import (
	"cmp"
	"crypto/rand"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"strings"

	"github.com/fjord-media/fjord/internal/base/durable"
	"github.com/fjord-media/fjord/internal/component/storage/store"
)

// Directory is that of a part, or "" if this disk does not have it.
func (l *Library) Directory(room, part string) string {
	if dirs := l.find(room, part); len(dirs) > 0 {
		return dirs[0]
	}
	return ""
}

// Import stores a part from another node, where a new part would be. fill writes its files into a
// directory below drafts, which List ignores. The part appears only when fill has succeeded.
func (l *Library) Import(room, part, drafts string, log *slog.Logger, fill func(dir string) error) error {
	if !plain(room) || !plain(part) || !strings.HasPrefix(part, partPrefix) {
		return fs.ErrInvalid
	}
	defer l.Changed(room, part)
	name := rand.Text()
	draft := l.begin(drafts, name, log)
	defer func() {
		l.end(drafts, name)
		for _, dir := range l.dirs(drafts, name) {
			_ = store.RemoveFolder(dir)
		}
	}()
	if err := fill(draft.path); err != nil {
		return err
	}
	dirs := l.dirs(room, part)
	target := &folder{path: dirs[0], mirror: dirs[1]}
	existing := l.Directory(room, part)
	if draft.mirror == "" || existing == dirs[1] {
		target = &folder{path: dirs[1]}
	}
	move := store.MoveFolder
	if existing == target.path {
		move = store.MoveFiles
	}
	if err := move(draft.path, target.path); err != nil {
		return err
	}
	if l.restoreExports(target.path, log); target.mirror == "" {
		return nil
	}
	_ = store.MakeFolder(target.mirror) // like link
	files, _ := os.ReadDir(target.path)
	for _, f := range files {
		target.link(f.Name())
	}
	return cmp.Or(target.sync(), durable.SyncParents(target.mirror, l.Root))
}

// restoreExports links a copy's files under their exported paths, unless other files have those.
func (l *Library) restoreExports(dir string, log *slog.Logger) {
	for name, link := range l.exports(dir) {
		if err := cmp.Or(durable.MkdirAll(filepath.Dir(link), 0o755), durable.Link(filepath.Join(dir, name), link)); err != nil {
			log.Warn("A copied file is only in its recording's directory", "file", filepath.Join(dir, name), "reason", err)
		}
	}
}
