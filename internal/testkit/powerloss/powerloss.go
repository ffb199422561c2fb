// Package powerloss shows what a power loss may leave of a folder, from the syncs of package durable.
// It keeps only what POSIX guarantees, so it loses more than ext4 and XFS usually do.
package powerloss

import (
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/fjord-media/fjord/internal/base/durable"
)

// Disk is a folder whose syncs are recorded.
type Disk struct {
	Root string

	t     testing.TB
	mu    sync.Mutex
	nodes []*node
}

// node is a file or a folder.
type node struct {
	file  *os.File // stays open, so that no other file gets its inode
	info  os.FileInfo
	data  []byte           // as of the last sync
	names map[string]*node // likewise
}

// New makes an empty folder.
func New(t testing.TB) *Disk { return Watch(t, t.TempDir()) }

// Watch takes a folder whose present content counts as durable.
func Watch(t testing.TB, root string) *Disk {
	d := &Disk{Root: root, t: t}
	d.syncAll(root)
	stop := durable.Observe(func(file *os.File) {
		if file.Name() == root || strings.HasPrefix(file.Name(), root+string(filepath.Separator)) {
			d.synced(file)
		}
	})
	t.Cleanup(func() {
		stop()
		d.mu.Lock()
		defer d.mu.Unlock()
		for _, n := range d.nodes {
			_ = n.file.Close()
		}
	})
	return d
}

func (d *Disk) syncAll(name string) {
	n := d.open(name)
	d.record(n, name)
	for child := range n.names {
		d.syncAll(filepath.Join(name, child))
	}
}

func (d *Disk) synced(file *os.File) {
	d.mu.Lock()
	defer d.mu.Unlock()
	info, err := file.Stat()
	if err != nil { // its owner has closed it, after a sync of its own
		return
	}
	n := d.known(info)
	if n == nil {
		n = d.open(file.Name())
	}
	if n == nil { // it has been renamed since it was opened
		d.list(filepath.Dir(file.Name()))
		n = d.known(info)
	}
	if n != nil {
		d.record(n, file.Name())
	}
}

func (d *Disk) known(info os.FileInfo) *node {
	at := slices.IndexFunc(d.nodes, func(n *node) bool { return os.SameFile(n.info, info) })
	if at < 0 {
		return nil
	}
	return d.nodes[at]
}

// open returns nil for a name that has just been deleted.
func (d *Disk) open(name string) *node {
	file, err := os.Open(name)
	if err != nil {
		return nil
	}
	info, err := file.Stat()
	n := d.known(info)
	if err != nil || n != nil {
		_ = file.Close()
		return n
	}
	n = &node{file: file, info: info}
	d.nodes = append(d.nodes, n)
	return n
}

func (d *Disk) list(folder string) map[string]*node {
	names := map[string]*node{}
	entries, _ := os.ReadDir(folder) // a deleted folder is empty
	for _, e := range entries {
		n := d.open(filepath.Join(folder, e.Name()))
		if n != nil {
			names[e.Name()] = n
		}
	}
	return names
}

func (d *Disk) record(n *node, name string) {
	if n.info.IsDir() {
		n.names = d.list(name)
		return
	}
	n.data, _ = io.ReadAll(io.NewSectionReader(n.file, 0, 1<<40)) // it fails only after the test
}

// Synced returns a copy of the folder that has only what was synced.
func (d *Disk) Synced() string {
	return d.image(func(n *node, _ string) map[string]*node { return n.names })
}

// Named returns a copy of the folder with all present names, but only the data that was synced. XFS often leaves that.
func (d *Disk) Named() string {
	return d.image(func(_ *node, folder string) map[string]*node { return d.list(folder) })
}

func (d *Disk) image(names func(n *node, folder string) map[string]*node) string {
	d.mu.Lock()
	defer d.mu.Unlock()
	image := d.t.TempDir()
	var restore func(n *node, path string) error
	restore = func(n *node, path string) error {
		if !n.info.IsDir() {
			return os.WriteFile(filepath.Join(image, path), n.data, n.info.Mode().Perm())
		}
		err := os.MkdirAll(filepath.Join(image, path), 0o755)
		for name, child := range names(n, filepath.Join(d.Root, path)) {
			if err == nil {
				err = restore(child, filepath.Join(path, name))
			}
		}
		return err
	}
	err := restore(d.nodes[0], "")
	if err != nil {
		d.t.Error(err)
	}
	return image
}

// Files returns the content of the files below a folder, by their relative paths.
func Files(t testing.TB, folder string) map[string]string {
	t.Helper()
	files := map[string]string{}
	err := filepath.WalkDir(folder, func(name string, e os.DirEntry, err error) error {
		if err != nil || e.IsDir() {
			return err
		}
		data, err := os.ReadFile(name)
		files[strings.TrimPrefix(name, folder+string(filepath.Separator))] = string(data)
		return err
	})
	if err != nil {
		t.Error(err)
	}
	return files
}

// ExpectAllSynced fails the test if a power loss now could change any file.
func (d *Disk) ExpectAllSynced() {
	d.t.Helper()
	left := Files(d.t, d.Synced())
	for name, want := range Files(d.t, d.Root) {
		got, there := left[name]
		if !there || got != want {
			d.t.Errorf("a power loss leaves %d of the %d bytes of %s; it has a name: %t", len(got), len(want), name, there)
		}
		delete(left, name)
	}
	for name := range left {
		d.t.Errorf("a power loss brings %s back", name)
	}
}
