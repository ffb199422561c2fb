package recording

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/fjord-media/fjord/internal/component/storage/store"
)

// Recordings are in KeptFolder/{room}/{part}, with hard links in Folder/{room}/{part}. Users
// expect them in Folder, but Fishjam deletes everything there after an hour.
const (
	Folder     = "raw_recordings"
	KeptFolder = "kept_recordings"
)

const (
	partPrefix = "part_"
	partLayout = partPrefix + "2006-01-02 15:04:05.000000Z"
)

// States of a stored recording.
const (
	StateRecording = "recording"
	StateUploading = "uploading"
	StateFinished  = "finished"
)

// ErrRunning says that a recording is still being written.
var ErrRunning = errors.New("the recording is running")

// Library is the recordings on this node's disk.
type Library struct {
	Root string // FJ_RESOURCES_BASE_PATH
	// AwaitsJoin reports whether a part belongs to a meeting file that is not complete. It may be nil.
	AwaitsJoin func(room, part string) bool

	running sync.Map // has the PartName of each part that is being written
	warning sync.Once
	catalog catalog
}

// Stored is one part of a room's recording.
type Stored struct {
	Room, Part string
	Started    time.Time
	State      string
	Files      []StoredFile
	Problem    string // what the files lack
}

// StoredFile is a media file or the report.
type StoredFile struct {
	Name string
	Size int64
}

// reserve returns a name for a new part, which is the wanted one unless another recording of the room has
// that. The recordings of a room continue at the same instant after a move or a restart.
func (l *Library) reserve(room, part string) string {
	for l.Has(room, part) || !l.markRunning(room, part) {
		part = Started(part).Add(time.Microsecond).Format(partLayout)
	}
	return part
}

// markRunning reports whether the part was not running.
func (l *Library) markRunning(room, part string) bool {
	_, was := l.running.LoadOrStore(PartName{room, part}, true)
	return !was
}

// begin chooses the directory of a new part. Where hard links between the two folders are
// impossible, the part is in Folder alone: that may be the only persistent volume.
func (l *Library) begin(room, part string, log *slog.Logger) *folder {
	l.markRunning(room, part)
	defer l.Changed(room, part)
	dirs := l.dirs(room, part)
	f := &folder{path: dirs[0], mirror: dirs[1], mirrorName: filepath.Join(Folder, room, part), open: map[*store.Appender]bool{}}
	trial := filepath.Join(f.path, "link.new")
	err := cmp.Or(store.MakeFolder(f.path), store.MakeFolder(f.mirror), os.WriteFile(trial, nil, 0o644), os.Link(trial, filepath.Join(f.mirror, "link.new")))
	f.remove("link.new")
	if err != nil {
		l.warning.Do(func() {
			log.Warn("Recordings are in "+Folder+" only, where Fishjam would delete them: cannot link them from "+KeptFolder, "reason", err)
		})
		f.removeIfEmpty()
		f.path, f.mirror, f.mirrorName = dirs[1], "", ""
	}
	return f
}

func (l *Library) end(room, part string) {
	l.Changed(room, part)
	l.running.Delete(PartName{room, part})
}

func (l *Library) isRunning(room, part string) bool {
	_, is := l.running.Load(PartName{room, part})
	return is
}

func (l *Library) dirs(room, part string) []string {
	return []string{filepath.Join(l.Root, KeptFolder, room, part), filepath.Join(l.Root, Folder, room, part)}
}

// find lists the directories that a part has, the kept one first. Names come from clients.
func (l *Library) find(room, part string) []string {
	if !plain(room) || !plain(part) || !strings.HasPrefix(part, partPrefix) {
		return nil
	}
	return slices.DeleteFunc(l.dirs(room, part), func(dir string) bool {
		info, err := os.Lstat(dir)
		return err != nil || !info.IsDir()
	})
}

// Has reports whether a part is on this node's disk.
func (l *Library) Has(room, part string) bool { return len(l.find(room, part)) > 0 }

// Started is the time in a part's name, or zero.
func Started(part string) time.Time {
	at, _ := time.Parse(partLayout, part)
	return at
}

func plain(name string) bool {
	return filepath.IsLocal(name) && name != "." && filepath.Base(name) == name
}

func listed(name string) bool {
	return plain(name) && (name == reportName || slices.Contains([]string{".mp4", ".webm", ".msr", ".ogg", ".jpeg"}, filepath.Ext(name)))
}

// List returns the recordings with their files, the newest first. It misses no part: it fails if a room's
// directory is unreadable.
func (l *Library) List() ([]Stored, error) {
	names, err := l.names("", isAbsent)
	if err != nil {
		return nil, err
	}
	list := []Stored{}
	for _, name := range names {
		if dirs := l.find(name.Room, name.Part); len(dirs) > 0 {
			list = append(list, l.describe(name.Room, name.Part, dirs[0]))
		}
	}
	slices.SortFunc(list, func(a, b Stored) int { return cmp.Or(b.Started.Compare(a.Started), strings.Compare(a.Room, b.Room)) })
	return list, nil
}

// Names returns the recordings of a room, or of all if room is "", in no order. They have no State and no Files.
func (l *Library) Names(room string) ([]Stored, error) {
	return l.names(room, func(error) bool { return true })
}

// names skips a room's directory after an error that is tolerated. An upload may just have removed it.
func (l *Library) names(room string, isTolerated func(error) bool) (list []Stored, _ error) {
	seen := map[[2]string]bool{}
	for _, top := range []string{KeptFolder, Folder} {
		rooms, err := l.rooms(top, room)
		if err != nil {
			return nil, err
		}
		for _, room := range rooms {
			parts, err := partsIn(filepath.Join(l.Root, top, room))
			if err != nil && !isTolerated(err) {
				return nil, err
			}
			for _, part := range parts {
				if name := (PartName{room, part}); !seen[name] {
					seen[name] = true
					list = append(list, storedAs(name))
				}
			}
		}
	}
	return list, nil
}

// partsIn lists the parts in a room's folder.
func partsIn(dir string) (parts []string, _ error) {
	entries, err := os.ReadDir(dir)
	for _, e := range entries {
		if e.IsDir() && strings.HasPrefix(e.Name(), partPrefix) {
			parts = append(parts, e.Name())
		}
	}
	return parts, err
}

// checkFolders fails if KeptFolder or Folder is unreadable.
func (l *Library) checkFolders() error {
	_, kept := l.rooms(KeptFolder, ".")
	_, raw := l.rooms(Folder, ".")
	return cmp.Or(kept, raw)
}

// rooms lists the names in KeptFolder or Folder. With a wanted one, it only checks that the folder is readable.
func (l *Library) rooms(top, wanted string) ([]string, error) {
	dir, err := os.Open(filepath.Join(l.Root, top))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	defer dir.Close()
	if info, err := dir.Stat(); wanted == "" || err != nil || !info.IsDir() {
		return dir.Readdirnames(0)
	}
	if !plain(wanted) {
		return nil, nil
	}
	return []string{wanted}, nil
}

// Describe returns one recording with its files. fs.ErrNotExist.
func (l *Library) Describe(room, part string) (Stored, error) {
	if dirs := l.find(room, part); len(dirs) > 0 {
		return l.describe(room, part, dirs[0]), nil
	}
	return Stored{}, cmp.Or(l.checkFolders(), fs.ErrNotExist)
}

func (l *Library) describe(room, part, dir string) Stored {
	s := Stored{Room: room, Part: part, State: StateFinished, Files: []StoredFile{}, Problem: problemIn(dir)}
	s.Started = Started(part)
	if l.isRunning(room, part) {
		s.State = StateRecording
	} else if store.AwaitsUpload(dir) || l.AwaitsJoin != nil && l.AwaitsJoin(room, part) {
		s.State = StateUploading
	}
	entries, _ := os.ReadDir(dir)
	for _, e := range entries {
		if info, err := e.Info(); err == nil && info.Mode().IsRegular() && listed(e.Name()) {
			s.Files = append(s.Files, StoredFile{e.Name(), info.Size()})
		}
	}
	return s
}

// Open opens a file that List names. Any other name is fs.ErrNotExist.
func (l *Library) Open(room, part, name string) (*os.File, error) {
	dirs := l.find(room, part)
	if len(dirs) == 0 || !listed(name) {
		return nil, fs.ErrNotExist
	}
	if info, err := os.Lstat(filepath.Join(dirs[0], name)); err != nil || !info.Mode().IsRegular() {
		return nil, fs.ErrNotExist
	}
	return os.OpenInRoot(dirs[0], name)
}

// Delete deletes a recording, which cancels its upload. It returns fs.ErrNotExist or ErrRunning.
func (l *Library) Delete(room, part string) error {
	dirs := l.find(room, part)
	if len(dirs) == 0 {
		return fs.ErrNotExist
	}
	if l.isRunning(room, part) {
		return ErrRunning
	}

	// The directories go last, because only they name the exported files for a retry. This loop
	// also fails for a directory that find has missed because it is closed to the server.
	for _, dir := range l.dirs(room, part) {
		err := l.removeExports(dir)
		if err != nil {
			return fmt.Errorf("the recording is not deleted, because a copy of it would stay: %w", err)
		}
	}

	defer l.Changed(room, part)
	var errs []error
	for _, dir := range dirs {
		errs = append(errs, store.RemoveFolder(dir))
	}
	return errors.Join(errs...)
}
