package store

import (
	"bufio"
	"cmp"
	"encoding/json"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"time"
)

// exportLists has a folder for each room, with a list for each egress whose segments are below ExportFolder.
// Nothing else tells those from the files of a later egress, or from the operator's.
const exportLists, listSuffix = "exported_segments", ".jsonl"

// exported is a line of such a list, in the format exported-1.
type exported struct {
	Key      string `json:"key"`
	Size     int64  `json:"size"`
	Modified int64  `json:"modified"` // in Unix seconds, which every kind of copy preserves
}

// noteExport adds a file to its egress's list. A failure only leaves the file to the operator.
func (up *Upload) noteExport(key string) {
	info, err := os.Lstat(up.exportPath(key))
	if err != nil {
		return
	}
	line, _ := json.Marshal(exported{key, info.Size(), info.ModTime().Unix()}) // plain data

	name := filepath.Join(up.uploads.options.Root, exportLists, up.entry.Room, up.entry.Component+listSuffix)
	_ = MakeFolder(filepath.Dir(name)) // the next call fails too
	list, err := os.OpenFile(name, os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o644)
	if err == nil {
		_, err = list.Write(append(line, '\n'))
		err = cmp.Or(err, list.Close())
	}
	if err != nil {
		up.Log().Warn("FJ_RECORDING_RETENTION will not delete a file of an egress", "key", key, "reason", err)
	}
}

// Exports are the segments and playlists that an egress has stored below ExportFolder.
type Exports struct {
	Room, Component string
	Written         time.Time // of the last one

	root, list string
}

// FindExports lists those below FJ_RESOURCES_BASE_PATH.
func FindExports(root string) (found []Exports) {
	rooms, _ := os.ReadDir(filepath.Join(root, exportLists)) // most nodes have none
	for _, room := range rooms {
		dir := filepath.Join(root, exportLists, room.Name())
		lists, _ := os.ReadDir(dir) // another node may just have deleted it
		for _, list := range lists {
			component, isList := strings.CutSuffix(list.Name(), listSuffix)
			if info, err := list.Info(); err == nil && isList {
				found = append(found, Exports{room.Name(), component, info.ModTime(), root, filepath.Join(dir, list.Name())})
			}
		}
	}
	return found
}

// visit calls a function for the files that nothing has replaced or deleted, until it fails.
func (x Exports) visit(visit func(name string) error) error {
	list, err := os.Open(x.list)
	if err != nil {
		return err
	}
	defer list.Close()

	lines := bufio.NewScanner(list)
	for lines.Scan() {
		var e exported
		if json.Unmarshal(lines.Bytes(), &e) != nil || !filepath.IsLocal(e.Key) { // a crash may have cut the line
			continue
		}

		name := filepath.Join(x.root, ExportFolder, e.Key)
		info, err := os.Lstat(name)
		if err == nil && info.Mode().IsRegular() && info.Size() == e.Size && info.ModTime().Unix() == e.Modified {
			err = visit(name)
		}
		if err != nil && !errors.Is(err, fs.ErrNotExist) && !errors.Is(err, syscall.ENOTDIR) {
			return err
		}
	}
	return lines.Err()
}

// Delete deletes the files, and then their list.
func (x Exports) Delete() error {
	err := x.visit(os.Remove)
	if err == nil || errors.Is(err, fs.ErrNotExist) {
		return RemoveFolder(x.list) // and the room's folder with its last list
	}
	return err
}

// Prune deletes the list if none of its files is left.
func (x Exports) Prune() {
	if x.visit(func(string) error { return fs.ErrExist }) == nil {
		_ = RemoveFolder(x.list) // the next call retries
	}
}
