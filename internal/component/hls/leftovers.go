package hls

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

// chunkSize bounds the media in one message between nodes.
const chunkSize = 512 << 10

// Leftovers are the directories of runs that were suspended or killed on this node. The component's
// current run collects them. If the component ends first, each is stored as a stream of its own.
// The zero value is ready.
type Leftovers struct {
	mu   sync.Mutex
	byID map[string]*leftover
}

type leftover struct {
	room, component, folder string
	persistent              bool
	egress                  bool
	tag                     string        // of an egress, see component.EgressOption
	readAt                  atomic.Int64  // when a collector last read it, in Unix nanoseconds
	upload                  *store.Upload // paused; nil: the files were only for live viewers
	release                 func()
	taken                   atomic.Bool
	misses                  int // consecutive sweeps that did not find the component
}

// leftoverRequest lists the leftovers of a component. With an ID, it reads a file or releases all.
type leftoverRequest struct {
	Room, Component string
	ID, Name        string
	Offset          int64
	Release         bool
	Copied          bool // the collector's directory is another one
}

func (l *Leftovers) add(o *leftover) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.byID == nil {
		l.byID = map[string]*leftover{}
	}
	l.byID[rand.Text()] = o
}

func (l *Leftovers) all() map[string]*leftover {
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
		if o.room == room && o.component == component && !o.taken.Load() {
			ids = append(ids, id)
		}
	}
	return ids
}

// Rooms lists the rooms that have some.
func (l *Leftovers) Rooms() (rooms []string) {
	for _, o := range l.all() {
		rooms = append(rooms, o.room)
	}
	return rooms
}

// HasStream reports whether a room has one of the stream that its routes serve.
func (l *Leftovers) HasStream(room string) bool {
	for _, o := range l.all() {
		if o.room == room && !o.egress {
			return true
		}
	}
	return false
}

// Collecting reports whether a later run is reading the leftover of an egress.
func (l *Leftovers) Collecting() bool {
	for _, o := range l.all() {
		if o.egress && time.Since(time.Unix(0, o.readAt.Load())) < collectEvery {
			return true
		}
	}
	return false
}

// Adopt takes the paused upload of a stream that an earlier process did not finish.
func (l *Leftovers) Adopt(up *store.Upload, e store.Entry) {
	l.add(&leftover{room: e.Room, component: e.Component, folder: up.Folder(), persistent: e.Keep, egress: e.Kind == store.KindSegments, tag: readReceipt(e.Webhook).Egress, upload: up, release: func() {}})
}

// Find takes the temporary streams without an upload that an earlier process has left.
func (l *Leftovers) Find(resources string) {
	folders, _ := filepath.Glob(filepath.Join(resources, TemporaryFolder, "*", "*"))
	for _, folder := range folders {
		if !store.Pending(folder) && !store.Held(folder) {
			component, _, _ := strings.Cut(filepath.Base(folder), ".")
			l.add(&leftover{room: filepath.Base(filepath.Dir(folder)), component: component, folder: folder, release: func() { _ = store.RemoveFolder(folder) }})
		}
	}
}

// Sweep finishes the leftovers that more than tolerance consecutive sweeps have found abandoned.
func (l *Leftovers) Sweep(tolerance int, runs Runs, abandoned func(room, component string) bool) {
	for id, o := range l.all() {
		_ = run.Item("stream of room", o.room, func() {
			missed := abandoned(o.room, o.component)
			l.mu.Lock()
			if o.misses++; !missed {
				o.misses = 0
			}
			misses := o.misses
			l.mu.Unlock()

			if misses > tolerance && (!o.egress || misses > minoritySweeps || runs.knowsOfEnd(o.tag)) {
				l.finish(id, o, false)
			}
		})
	}
}

// StoreApart finishes the leftovers of some rooms, although their components may continue on another node.
func (l *Leftovers) StoreApart(match func(room string) bool) {
	for id, o := range l.all() {
		_ = run.Item("stream of room", o.room, func() {
			if match(o.room) {
				l.finish(id, o, true)
			}
		})
	}
}

func (l *Leftovers) finish(id string, o *leftover, continued bool) {
	if o.taken.Swap(true) {
		return
	}

	if o.egress {
		o.upload.Conclude(nil, continued, nil)
	} else if o.upload != nil {
		o.upload.Unpause()
	}
	o.release()
	l.remove(id)
}

// Answer serves the collector of another node, or of this one. A file that does not exist is empty.
func (l *Leftovers) Answer(_ context.Context, args []byte) ([]byte, error) {
	var r leftoverRequest
	if err := json.Unmarshal(args, &r); err != nil {
		return nil, err
	}
	o := l.all()[r.ID]
	_, isMedia := parseMediaName(r.Name)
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
	case !isMedia && r.Name != mediaName && r.Name != indexName && r.Name != manifestName, r.Offset < 0:
		return nil, fs.ErrInvalid
	}
	o.readAt.Store(time.Now().UnixNano())
	f, err := os.OpenInRoot(o.folder, r.Name)
	if os.IsNotExist(err) {
		return nil, nil
	} else if err != nil {
		return nil, err
	}
	defer f.Close()
	return io.ReadAll(io.NewSectionReader(f, r.Offset, chunkSize))
}

func (o *leftover) discard(copied bool) error {
	defer o.release()
	if o.upload == nil {
		return nil
	}
	if err := o.upload.Supersede(); err != nil || !o.persistent || !copied || store.Pending(o.folder) {
		return err
	}
	return store.RemoveFolder(o.folder)
}

// Size is the number of bytes in their directories.
func (l *Leftovers) Size() (bytes int64) {
	for _, o := range l.all() {
		entries, _ := os.ReadDir(o.folder) // it may just have been collected
		for _, e := range entries {
			if info, err := e.Info(); err == nil {
				bytes += info.Size()
			}
		}
	}
	return bytes
}
