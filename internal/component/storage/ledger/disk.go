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

func (l *Ledger) file(e *entry) string { return filepath.Join(l.dir(), e.Component+".json") }

// Open reads the manifests of earlier runs. It adopts those of any node that is not running,
// because a node's name may change in a restart.
func (l *Ledger) Open(o Options) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.options, l.wake, l.entries = o, make(chan struct{}, 1), map[string]*entry{}
	l.byRoom = map[string][]*entry{}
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
	written := true
	for _, e := range l.entries {
		l.hold()
		if adopted != nil || !e.closed() || e.mayReopen() { // also seals with the current key
			written = l.write(e) && written
		}
	}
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

// hold creates the node's directory, and keeps other nodes from adopting it. l.mu is held.
func (l *Ledger) hold() {
	if durable.MkdirAll(l.dir(), 0o755) == nil && l.release == nil {
		l.release = store.Hold(l.dir())
	}
}

func (l *Ledger) close() {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.release != nil {
		l.release()
	}
}

// write reports whether the entry is on disk. l.mu is held.
func (l *Ledger) write(e *entry) bool {
	var err error
	done := e.closed() && !e.mayReopen()
	if e.Webhook = nil; e.webhook != "" && !done {
		e.Webhook, err = l.options.Uploads.Seal(e.webhook)
	}
	if done {
		e.Meeting = nil
	} else if e.Meeting != nil && err == nil {
		e.Meeting.Order, err = l.options.Uploads.Seal(e.Meeting.order)
	}
	l.hold()
	text, _ := json.Marshal(e) // strings, booleans and a time of the clock
	if err = cmp.Or(err, durable.WriteFile(l.file(e), text, 0o600)); err != nil {
		l.options.Logger.Warn("Cannot store the list of a recording's parts", "room_id", e.Room, "reason", err)
	}
	return err == nil
}

func (l *Ledger) expire(now time.Time) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for id, e := range l.entries {
		_ = run.Item("recording", id, func() {
			switch age := now.Sub(e.Changed); {
			case age < ordinaryRetention, age < retention && !e.ordinary(), len(e.Own) > 0 && !e.closed() && now.Sub(e.idleSince) < missingWait:
			case !e.ordinary() && slices.ContainsFunc(e.Parts, func(p Part) bool { return l.options.Stored(e.Room, p.Name) }):
				e.Changed = now
			default:
				delete(l.entries, id)
				l.unindex(e)
				_ = os.Remove(l.file(e))
			}
		})
	}
}
