// Package diskcopy finds the recordings that only this node has, and copies them to another node.
//
// The source names the files and their checksums. The target reads them through package archive into
// a hidden directory, verifies what its disk has, and renames the directory. A copy therefore appears
// whole or not at all. The source deletes nothing.
package diskcopy

import (
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/fjord-media/fjord/internal/base/run"
	"github.com/fjord-media/fjord/internal/component/hls"
	"github.com/fjord-media/fjord/internal/component/recording"
	"github.com/fjord-media/fjord/internal/services/archive"
	"github.com/fjord-media/fjord/internal/state/nodes"
	"github.com/fjord-media/fjord/internal/wire/overview"
)

// Disk is one node's recordings, as the source and as the target of copies.
type Disk struct {
	Root     string       // FJ_RESOURCES_BASE_PATH
	Sources  string       // the folder of the component "file"
	Address  string       // FJ_HOST
	Space    func() int64 // how many bytes copies may add
	Library  *recording.Library
	Archive  *archive.Archive
	Cluster  nodes.Cluster
	Draining func() bool
	Group    *run.Group
	Logger   *slog.Logger

	jobs jobs
}

// Item is a part of a recording, a stored stream, or a source file.
type Item struct {
	Kind  string `json:"kind"` // of overview.Unshared
	Room  string `json:"room"` // of a source: its path
	Part  string `json:"part,omitempty"`
	Files []File `json:"files,omitempty"`
	// Digest replaces Files in a search for a stream, which has thousands.
	Digest string `json:"digest,omitempty"`

	Path  string `json:"-"`
	Bytes int64  `json:"-"`

	only string // the one file that counts; "": all
}

// File is a file of an Item.
type File struct {
	Name string `json:"name"`
	Size int64  `json:"size"`
	Sum  string `json:"sum,omitempty"` // SHA-256; only in a request to copy
}

func (i Item) String() string {
	switch i.Kind {
	case overview.UnsharedRecording:
		return fmt.Sprintf("recording %s/%s", i.Room, i.Part)
	case overview.UnsharedStream:
		return "stored stream " + i.Room
	}
	return "source file " + i.Room
}

// alias names the copy of a stream on a node that has another stream of that room.
func (i Item) alias() string { return i.Room + "_" + i.Digest[:min(8, len(i.Digest))] }

// private matches unfinished files, and upload journals with their companions.
var private = regexp.MustCompile(`\.new$|^upload(-[0-9]+)?\.json`).MatchString

func plain(name string) bool {
	return filepath.IsLocal(name) && name != "." && name != archive.Incoming && filepath.Base(name) == name
}

// directory is that of a part, or without one that of a room's stream. It is "" for invalid names.
func (d *Disk) directory(room, part string) string {
	switch {
	case !plain(room):
		return ""
	case part != "":
		return d.Library.Directory(room, part)
	}
	return filepath.Join(d.Root, hls.RecordingsFolder, room)
}

// Open implements archive.Node.OpenAny.
func (d *Disk) Open(room, part, name string) (*os.File, error) {
	dir := d.directory(room, part)
	if dir == "" || !plain(name) || private(name) {
		return nil, fs.ErrNotExist
	}
	return os.OpenInRoot(dir, name)
}

// readFiles lists a directory by name. One that does not exist is empty.
func readFiles(dir string) (files []File, _ error) {
	entries, err := os.ReadDir(dir)
	for _, e := range entries {
		if !e.Type().IsRegular() || private(e.Name()) {
			continue
		}
		if info, failure := e.Info(); failure == nil {
			files = append(files, File{Name: e.Name(), Size: info.Size()})
		} else if !errors.Is(failure, fs.ErrNotExist) {
			return nil, failure
		}
	}
	return files, unlessMissing(err)
}

func unlessMissing(err error) error {
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return err
}

func digest(files []File) string {
	h := sha256.New()
	for _, f := range files {
		_, _ = fmt.Fprintf(h, "%q %d\n", f.Name, f.Size)
	}
	return hex.EncodeToString(h.Sum(nil))
}

// StreamDigest implements archive.Node.Digest.
func (d *Disk) StreamDigest(room string) string {
	files, err := readFiles(d.directory(room, ""))
	if err != nil || len(files) == 0 {
		return ""
	}
	return digest(files)
}

func checksum(path string) (string, error) {
	f, err := os.Open(path)
	if err != nil {
		return "", err
	}
	defer f.Close()
	h := sha256.New()
	_, err = io.Copy(h, f)
	return hex.EncodeToString(h.Sum(nil)), err
}

// read describes an item's directory as it is now.
func (i Item) read() (_ Item, err error) {
	i.Files, err = readFiles(i.Path)
	i.Files = slices.DeleteFunc(i.Files, func(f File) bool { return i.only != "" && f.Name != i.only })
	i.Bytes, i.Digest = 0, digest(i.Files)
	for _, f := range i.Files {
		i.Bytes += f.Size
	}
	return i, err
}

// items lists the disk. It fails if it cannot read a directory, whose files would be lost unnoticed.
func (d *Disk) items() (items []Item, _ error) {
	parts, err := d.Library.List()
	streams, failure := d.Archive.Own.StreamIDs()
	if err = errors.Join(err, failure); err != nil {
		return nil, err
	}
	for _, p := range parts {
		items = append(items, Item{Kind: overview.UnsharedRecording, Room: p.Room, Part: p.Part})
	}
	for _, id := range streams {
		items = append(items, Item{Kind: overview.UnsharedStream, Room: id})
	}
	for n, i := range items {
		i.Path = d.directory(i.Room, i.Part)
		if items[n], err = i.read(); err != nil {
			return nil, err
		}
		if i.Kind == overview.UnsharedStream {
			items[n].Files = nil
		}
	}
	items = slices.DeleteFunc(items, func(i Item) bool { return i.Digest == digest(nil) })
	sources, err := d.sources()
	return append(items, sources...), err
}

func (d *Disk) sources() (items []Item, _ error) {
	err := fs.WalkDir(os.DirFS(d.Sources), ".", func(name string, e fs.DirEntry, err error) error {
		if err != nil || !e.Type().IsRegular() || strings.HasPrefix(e.Name(), ".") {
			return unlessMissing(err)
		}
		info, err := e.Info()
		if err == nil {
			items = append(items, Item{Kind: overview.UnsharedSource, Room: name, Files: []File{{Size: info.Size()}}, Bytes: info.Size()})
		}
		return unlessMissing(err)
	})
	return items, err
}

// holds returns the id under which this disk has all files of another node's item, or "". It compares
// names and sizes. With shared, both nodes use one folder, so the files may have grown meanwhile.
func (d *Disk) holds(i Item, shared bool) string {
	if i.Kind == overview.UnsharedSource {
		info, err := fs.Stat(os.DirFS(d.Sources), i.Room)
		if err != nil || len(i.Files) != 1 || info.Size() != i.Files[0].Size {
			return ""
		}
		return i.Room
	}
	for _, id := range []string{i.Room, i.alias()} {
		have, _ := readFiles(d.directory(id, i.Part))
		lacks := func(f File) bool { return !slices.Contains(have, File{Name: f.Name, Size: f.Size}) }
		if len(have) > 0 && (shared || digest(have) == i.Digest || i.Part != "" && !slices.ContainsFunc(i.Files, lacks)) {
			return id
		}
	}
	return ""
}
