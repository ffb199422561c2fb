// Package ledger knows the parts of recordings that continue after a move or a restart, and turns
// the outcomes of the parts into one notification.
//
// A node that has a part sends the recording's manifest to all nodes, and merges their copies.
// Only the node of the last part notifies, and only after such an exchange. A recording that ends
// in its first part causes no request and no file.
package ledger

import (
	"errors"
	"log/slog"
	"maps"
	"reflect"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/fjord-media/fjord/internal/base/run"
	"github.com/fjord-media/fjord/internal/component/storage/store"
)

const kind = "recording"

// Uploads is what a Ledger needs of store.Uploads.
type Uploads interface {
	Status() []store.Status
	Seal(secret string) ([]byte, error)
	Unseal(sealed []byte) (string, error)
}

// Options configure a Ledger.
type Options struct {
	Root    string // FJ_RESOURCES_BASE_PATH
	Node    string // "": it is not distributed
	Address string
	Uploads Uploads
	Stored  func(room, part string) bool // whether this node's disk has a part
	Report  func(store.Outcome)          // may wait for the disk
	Joiner  Joiner
	Logger  *slog.Logger
}

// Ledger is one node's copy of the manifests. Call Open before any other method.
type Ledger struct {
	options Options
	wake    chan struct{}
	writing chan struct{} // has a value while a batch is committed
	release atomic.Pointer[func()]

	mu        sync.Mutex
	entries   map[string]*entry // by component
	byRoom    map[string][]*entry
	index     index
	expiredAt time.Time  // see expire
	joins     *run.Group // nil before Run
	pending   *batch     // takes the next changes; nil: there are none
	newest    *batch     // pending, or else the last one that was

	leaving  bool // see BeginStop
	stopping bool // see Stop
}

// entry is a manifest with what only this node knows. Its JSON is the format parts-1.
type entry struct {
	Version int `json:"version"`
	Manifest
	Own     []string  `json:"own,omitempty"`     // parts whose outcome this node had
	Webhook []byte    `json:"webhook,omitempty"` // sealed
	Warned  bool      `json:"warned,omitempty"`  // a missing part has been reported
	Changed time.Time `json:"changed"`
	Meeting *meeting  `json:"meeting,omitempty"` // nil unless this node may have to write a meeting file

	webhook   string
	revision  int       // counts this node's own changes
	sent      int       // the revision that all nodes have
	idleSince time.Time // since when no node works on it
	retryAt   time.Time // after a panic
	withheld  bool      // see Ledger.withhold
}

// done reports whether this node needs the entry's secrets no more.
func (e *entry) done() bool { return e.closed() && !e.mayReopen() }

// ordinary reports whether the recording has ended in its first part. It is remembered for a
// short time, for a run that was starting on another node at that moment.
func (e *entry) ordinary() bool { return e.Reported && len(e.Parts) == 1 && !e.holds() }

// merge reports whether the manifest was new in any way. l.mu is held.
func (l *Ledger) merge(m Manifest) (e *entry, changed bool) {
	if e = l.entries[m.Component]; e == nil {
		e = &entry{Version: version}
		l.entries[m.Component] = e
	}
	if e.Component == "" || e.Room != m.Room {
		l.unindex(e)
		l.byRoom[m.Room] = append(l.byRoom[m.Room], e)
	}
	m = e.merged(m)
	m.Returned = union(m.Returned, slices.DeleteFunc(slices.Clone(m.Missed), func(p string) bool { return !slices.Contains(e.Own, p) }))
	if len(m.Joined) > len(e.Joined) {
		l.releaseJoined(m)
	}
	if changed = !reflect.DeepEqual(m, e.Manifest); changed {
		e.Manifest, e.Changed = m, time.Now()
	}
	l.index.note(e)
	return e, changed
}

// unindex removes an entry from l.byRoom and l.index. l.mu is held.
func (l *Ledger) unindex(e *entry) {
	l.index.remove(e)
	l.byRoom[e.Room] = slices.DeleteFunc(l.byRoom[e.Room], func(other *entry) bool { return other == e })
	if len(l.byRoom[e.Room]) == 0 {
		delete(l.byRoom, e.Room)
	}
}

// publish has a change of this node stored and sent. l.mu is held.
func (l *Ledger) publish(e *entry) {
	e.revision++
	l.index.note(e)
	l.write(e)
	run.Wake(l.wake)
}

// NewPart describes a part that this node begins.
func (l *Ledger) NewPart(name string) Part {
	return Part{Name: name, Node: l.options.Node, Address: l.options.Address}
}

// Note takes parts that a running component knows, and returns all that are known. It does not wait for the disk.
func (l *Ledger) Note(room, component string, parts []Part) []Part {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.entries[component] == nil && len(parts) < 2 {
		return parts
	}
	e, changed := l.merge(Manifest{Room: room, Component: component, Parts: parts})
	if changed {
		l.publish(e)
	}
	return slices.Clone(e.Parts)
}

// Settle takes every outcome of the node. It reports at once those that need no other part, and stores the others.
func (l *Ledger) Settle(o store.Outcome) {
	if o.Kind == MeetingKind {
		l.settleMeeting(o)
		return
	}
	if o.Kind != kind || !validID(o.Component) || o.Retrying {
		l.options.Report(o)
		return
	}
	p := l.NewPart(o.Part)
	p.Location, p.Uploaded, p.Empty = o.Location, o.Uploaded, errors.Is(o.Err, store.ErrNoMedia)
	p.Composed, p.Bare, p.Problem, p.Extent = o.Excepted, o.NothingElse, o.Problem, o.Extent
	if o.Err != nil && !p.Empty {
		p.Failure = o.Err.Error()
	}
	if l.settlePart(p, o) {
		l.options.Report(o)
	} else {
		l.Flush()
	}
}

// settlePart reports whether the recording has ended in its first part.
func (l *Ledger) settlePart(p Part, o store.Outcome) (ordinary bool) {
	m := Manifest{Room: o.Room, Component: o.Component, Parts: []Part{p}}
	l.mu.Lock()
	defer l.mu.Unlock()
	if !o.Continued {
		m.Last, m.Reported = p.Name, l.entries[o.Component] == nil
	}
	e, _ := l.merge(m)
	if m.Reported {
		return true
	}
	e.idleSince = time.Time{} // no exchange has renewed it while the part was written
	e.Own, e.webhook = append(e.Own, p.Name), o.Webhook
	l.publish(e)
	return false
}

// Manifests returns the recordings that have several parts: those of a room, or all if it is "".
func (l *Ledger) Manifests(room string) (list []Manifest) {
	l.mu.Lock()
	defer l.mu.Unlock()
	entries := l.byRoom[room]
	if room == "" {
		entries = slices.Collect(maps.Keys(l.index.continued))
	}
	for _, e := range entries {
		if len(e.Parts) > 1 {
			list = append(list, e.Manifest)
		}
	}
	return list
}
