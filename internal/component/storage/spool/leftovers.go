package spool

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"io"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/fjord-media/fjord/internal/base/run"
	"github.com/fjord-media/fjord/internal/component/storage/store"
)

// QuestionLeftovers is the request that Leftovers.Answer serves.
const QuestionLeftovers = "hls_leftovers"

// minoritySweeps, an hour's worth, is how long a node that is cut off from the majority waits before it ends an
// egress. The other nodes may still run it.
const minoritySweeps = 3600

// ChunkSize bounds the media in one message between nodes.
const ChunkSize = 512 << 10

// Leftovers are the directories of runs that were suspended or killed on this node. The component's
// current run collects them. If the component ends first, each is stored as a stream of its own.
// The zero value is ready.
type Leftovers struct {
	mu   sync.Mutex
	byID map[string]*Leftover
}

// Leftover is one of those.
type Leftover struct {
	Room, Component, Folder string
	Persistent              bool
	IsEgress                bool
	Egress                  string        // see component.EgressOption; a stored egress may lack it
	Upload                  *store.Upload // paused; nil: the files were only for live viewers
	Release                 func()

	readAt atomic.Int64 // when a collector last read it, in Unix nanoseconds
	taken  atomic.Bool
	misses int // consecutive sweeps that did not find the component
}

// leftoverRequest lists the leftovers of a component. With an ID, it reads a file or releases all.
type leftoverRequest struct {
	Room, Component string
	ID, Name        string
	Offset          int64
	Release         bool
	Copied          bool // the collector's directory is another one
}

// Add takes the directory of a run that is suspended.
func (l *Leftovers) Add(o *Leftover) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.byID == nil {
		l.byID = map[string]*Leftover{}
	}
	l.byID[rand.Text()] = o
}

func (l *Leftovers) all() map[string]*Leftover {
	l.mu.Lock()
	defer l.mu.Unlock()
	return maps.Clone(l.byID)
}

// remove follows the disposal of a leftover, so that a node that stops waits for that.
func (l *Leftovers) remove(id string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	delete(l.byID, id)
}

func (l *Leftovers) of(room, component string) (ids []string) {
	for id, o := range l.all() {
		if o.Room == room && o.Component == component && !o.taken.Load() {
			ids = append(ids, id)
		}
	}
	return ids
}

// Rooms lists the rooms that have some.
func (l *Leftovers) Rooms() (rooms []string) {
	for _, o := range l.all() {
		rooms = append(rooms, o.Room)
	}
	return rooms
}

// HasStream reports whether a room has one of the stream that its routes serve.
func (l *Leftovers) HasStream(room string) bool {
	for _, o := range l.all() {
		if o.Room == room && !o.IsEgress {
			return true
		}
	}
	return false
}

// Collecting reports whether a later run is reading the leftover of an egress.
func (l *Leftovers) Collecting() bool {
	for _, o := range l.all() {
		if o.IsEgress && time.Since(time.Unix(0, o.readAt.Load())) < collectEvery {
			return true
		}
	}
	return false
}

// Adopt takes the paused upload of a stream that an earlier process did not finish.
func (l *Leftovers) Adopt(up *store.Upload, e store.Entry, egress string) {
	l.Add(&Leftover{Room: e.Room, Component: e.Component, Folder: up.Folder(), Persistent: e.Keep, IsEgress: e.Kind == store.KindSegments, Egress: egress, Upload: up, Release: func() {}})
}

// Find takes the temporary streams without an upload that an earlier process has left.
func (l *Leftovers) Find(resources string) {
	folders, _ := filepath.Glob(filepath.Join(resources, Folder, "*", "*"))
	for _, folder := range folders {
		if !store.Pending(folder) && !store.Held(folder) {
			component, _, _ := strings.Cut(filepath.Base(folder), ".")
			l.Add(&Leftover{Room: filepath.Base(filepath.Dir(folder)), Component: component, Folder: folder, Release: func() { _ = store.RemoveFolder(folder) }})
		}
	}
}

// Sweep finishes the leftovers that more than tolerance consecutive sweeps have found abandoned.
func (l *Leftovers) Sweep(tolerance int, knowsOfEnd func(egress string) bool, abandoned func(room, component string) bool) {
	for id, o := range l.all() {
		_ = run.Item("stream of room", o.Room, func() {
			missed := abandoned(o.Room, o.Component)
			l.mu.Lock()
			if o.misses++; !missed {
				o.misses = 0
			}
			misses := o.misses
			l.mu.Unlock()

			if misses > tolerance && (!o.IsEgress || misses > minoritySweeps || knowsOfEnd(o.Egress)) {
				l.finish(id, o, false)
			}
		})
	}
}

// FinishCompleted finishes the leftovers of egresses whose meeting has ended, because no run will collect them.
func (l *Leftovers) FinishCompleted(hasCompleted func(egress, output string) bool) {
	for id, o := range l.all() {
		_ = run.Item("stream of room", o.Room, func() {
			if o.IsEgress && hasCompleted(o.Egress, o.Component) {
				l.finish(id, o, false)
			}
		})
	}
}

// StoreApart finishes the leftovers of some rooms, although their components may continue on another node.
func (l *Leftovers) StoreApart(match func(room string) bool) {
	for id, o := range l.all() {
		_ = run.Item("stream of room", o.Room, func() {
			if match(o.Room) {
				l.finish(id, o, true)
			}
		})
	}
}

func (l *Leftovers) finish(id string, o *Leftover, continued bool) {
	if o.taken.Swap(true) {
		return
	}

	if o.IsEgress {
		o.Upload.Conclude(nil, continued, nil)
	} else if o.Upload != nil {
		o.Upload.Unpause()
	}
	o.Release()
	l.remove(id)
}

// Answer serves the collector of another node, or of this one. A file that does not exist is empty.
func (l *Leftovers) Answer(_ context.Context, args []byte) ([]byte, error) {
	var r leftoverRequest
	if err := json.Unmarshal(args, &r); err != nil {
		return nil, err
	}
	o := l.all()[r.ID]
	switch {
	case r.ID == "":
		return json.Marshal(l.of(r.Room, r.Component))
	case o == nil || o.taken.Load():
		return nil, fs.ErrNotExist
	case r.Release:
		if !o.taken.Swap(true) {
			defer l.remove(r.ID)
			return nil, o.discard(r.Copied)
		}
		return nil, nil
	case !isCollected(r.Name), r.Offset < 0:
		return nil, fs.ErrInvalid
	}
	o.readAt.Store(time.Now().UnixNano())
	f, err := os.OpenInRoot(o.Folder, r.Name)
	if os.IsNotExist(err) {
		return nil, nil
	} else if err != nil {
		return nil, err
	}
	defer f.Close()
	return io.ReadAll(io.NewSectionReader(f, r.Offset, ChunkSize))
}

func (o *Leftover) discard(copied bool) error {
	defer o.Release()
	if o.Upload == nil {
		return nil
	}
	if err := o.Upload.Supersede(); err != nil || !o.Persistent || !copied || store.Pending(o.Folder) {
		return err
	}
	return store.RemoveFolder(o.Folder)
}

// Size is the number of bytes in their directories.
func (l *Leftovers) Size() (bytes int64) {
	for _, o := range l.all() {
		entries, _ := os.ReadDir(o.Folder) // it may just have been collected
		for _, e := range entries {
			if info, err := e.Info(); err == nil {
				bytes += info.Size()
			}
		}
	}
	return bytes
}
