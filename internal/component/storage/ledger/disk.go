package ledger

import (
	"cmp"
	"encoding/json"
	"errors"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/fjord-media/fjord/internal/base/durable"
	"github.com/fjord-media/fjord/internal/base/run"
	"github.com/fjord-media/fjord/internal/component/storage/store"
)

const (
	// Folder has a directory for each node, because nodes may share a volume.
	Folder  = "recording_parts"
	version = 1
	// retention is how long a manifest outlasts its last change, on a node without its files.
	retention         = 30 * 24 * time.Hour
	ordinaryRetention = 10 * time.Minute
)

// validID accepts the ids that can be file names.
var validID = regexp.MustCompile(`^[\w-]{1,128}$`).MatchString

func (l *Ledger) dir() string {
	return filepath.Join(l.options.Root, Folder, url.PathEscape(cmp.Or(l.options.Node, "standalone")))
}

func (l *Ledger) file(component string) string { return filepath.Join(l.dir(), component+".json") }

// Open reads the manifests of earlier runs. It adopts those of any node that is not running,
// because a node's name may change in a restart.
func (l *Ledger) Open(o Options) {
	l.options, l.wake, l.entries = o, make(chan struct{}, 1), map[string]*entry{}
	l.byRoom, l.writing = map[string][]*entry{}, make(chan struct{}, 1)
	l.index = index{changed: map[*entry]bool{}, continued: map[*entry]bool{}}
	var adopted []string
	dirs, _ := os.ReadDir(filepath.Join(o.Root, Folder)) // most nodes have none
	for _, d := range dirs {
		dir := filepath.Join(o.Root, Folder, d.Name())
		if store.Held(dir) {
			continue
		}
		files, _ := os.ReadDir(dir)
		for _, f := range files {
			name := filepath.Join(dir, f.Name())
			if filepath.Ext(name) != ".json" {
				continue
			}
			if err := l.readOwned(name); err != nil {
				o.Logger.Warn("Cannot read the list of a recording's parts", "file", name, "reason", err)
			} else if dir != l.dir() {
				adopted = append(adopted, name)
			}
		}
	}
	for _, e := range l.entries {
		l.hold()
		if adopted != nil || !e.done() { // also seals with the current key
			l.write(e)
		}
	}
	l.Flush()

	written := l.newest == nil || !l.newest.failed.Load()
	for _, name := range adopted {
		if written {
			_ = store.RemoveFolder(name) // and the directory with its last file
		}
	}
}

// readOwned is read, but a panic fails only this file. What it has read by then must not replace the file.
func (l *Ledger) readOwned(name string) (err error) {
	id := strings.TrimSuffix(filepath.Base(name), ".json")
	panicked := run.Item("recording", id, func() { err = l.read(name) })

	e := l.entries[id]
	if panicked != nil && e != nil {
		delete(l.entries, id)
		l.unindex(e)
	}

	return cmp.Or(panicked, err)
}

func (l *Ledger) read(name string) error {
	var stored entry
	text, err := os.ReadFile(name)
	if err := cmp.Or(err, json.Unmarshal(text, &stored)); err != nil {
		return err
	}
	if stored.Version != version || !validID(stored.Component) || len(stored.Parts) == 0 {
		return errors.New("it is damaged, or of a newer version")
	}
	e, _ := l.merge(stored.Manifest)
	e.Own, e.Warned, e.Changed = append(e.Own, stored.Own...), e.Warned || stored.Warned, stored.Changed
	if m := stored.Meeting; m != nil {
		if m.order, err = l.options.Uploads.Unseal(m.Order); err != nil {
			l.options.Logger.Error("The parts of a recording will not be joined; their files stay on disk", "room_id", e.Room, "reason", err)
		} else {
			e.Meeting = m
		}
	}
	if stored.Webhook != nil {
		if e.webhook, err = l.options.Uploads.Unseal(stored.Webhook); err != nil {
			l.options.Logger.Warn("The webhook of a recording will not be called", "room_id", e.Room, "reason", err)
		}
	}
	return nil
}

// hold creates the node's directory, and keeps other nodes from adopting it. Only Open and the writer call it.
func (l *Ledger) hold() {
	if durable.MkdirAll(l.dir(), 0o755) == nil && l.release.Load() == nil {
		l.release.Store(new(store.Hold(l.dir())))
	}
}

func (l *Ledger) close() {
	l.Flush()
	if release := l.release.Load(); release != nil {
		(*release)()
	}
}

// expire forgets old manifests, but keeps those of which this disk has a part.
func (l *Ledger) expire(now time.Time) {
	stored := map[string]bool{}
	for _, m := range l.expired(now) {
		_ = run.Item("recording", m.Component, func() {
			stored[m.Component] = slices.ContainsFunc(m.Parts, func(p Part) bool { return l.options.Stored(m.Room, p.Name) })
		})
	}

	defer l.Flush()
	l.mu.Lock()
	defer l.mu.Unlock()
	for id, isStored := range stored {
		switch e := l.entries[id]; {
		case e == nil || !e.expired(now):
		case isStored && !e.ordinary():
			e.Changed = now
		default:
			delete(l.entries, id)
			l.unindex(e)
			l.taskOf(id).changed = true
		}
	}
}

func (l *Ledger) expired(now time.Time) (list []Manifest) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if now.Sub(l.expiredAt).Abs() < time.Minute { // it reads all entries, and Sync follows each change
		return nil
	}

	l.expiredAt = now
	for _, e := range l.entries {
		if e.expired(now) {
			list = append(list, e.Manifest)
		}
	}
	return list
}

func (e *entry) expired(now time.Time) bool {
	age := now.Sub(e.Changed)
	if age < ordinaryRetention || age < retention && !e.ordinary() {
		return false
	}

	waits := len(e.Own) > 0 && !e.closed() && now.Sub(e.idleSince) < missingWait
	return !waits
}
