package segments

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"github.com/fjord-media/fjord/internal/component/storage/spool"

	"github.com/fjord-media/fjord/internal/base/durable"
	"github.com/fjord-media/fjord/internal/component/media/mp4"
	"github.com/fjord-media/fjord/internal/component/storage/store"
)

// catalog is what one run knows about the segments of an egress. The run's conclusion takes it over, or reads
// it from the manifest.
type catalog struct {
	layout
	runs      Runs
	component string
	tag       string // see component.EgressOption
	upload    *store.Upload
	local     bool          // the destination is this node's disk
	writing   durable.Mutex // for the manifest

	// The goroutine that writes to the destination uses these.
	versions      map[string]string // of the playlists that it has written last, by key
	wokeAt        time.Time         // after an idle time; zero once all nodes have responded, or reconnectTime has passed
	minoritySince time.Time
	isBlind       bool   // the store has refused its last read
	wasIdle       bool   // at any time, so another run may have begun unnoticed
	fillerInit    *int   // the number of the first filler that it has stored, which names their init segment
	storedInit    string // the key of the init segment that it has stored last

	mu    sync.Mutex
	state egressState // without its series
	list  entries     // of the playlists
	// aside are the segments of other runs that have arrived after the playlists had passed them. The final
	// playlist takes those that fit, and the rest get further playlists.
	aside  entries
	filler *mp4.Filler // nil before the run's first sample
	ended  bool        // the run
}

// restore precedes any other use.
func (c *catalog) restore(st egressState) {
	c.list, c.aside, c.versions = unpack(st.Series), unpack(st.Aside), map[string]string{}
	c.state, c.state.Series, c.state.Aside = st, nil, nil
	for _, e := range c.list { // a manifest of segments-1 lacks it
		c.state.Next = max(c.state.Next, e.number+1)
	}
	c.upload.Reserve(c.Playlist, c.Live, c.key(c.Prefix+"_"))
}

// packed is called with c.mu held.
func (c *catalog) packed() egressState {
	st := c.state
	st.Series, st.Aside = c.list.pack(), c.aside.pack()
	return st
}

// find is called with c.mu held.
func (c *catalog) find(number int) *entry {
	if e := c.list.find(number); e != nil {
		return e
	}
	return c.aside.find(number)
}

// current is the state without its series.
func (c *catalog) current() egressState {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.state
}

// change calls do with c.mu held.
func (c *catalog) change(do func(*egressState)) {
	c.mu.Lock()
	defer c.mu.Unlock()
	do(&c.state)
}

// names has the keys that the playlists have now.
func (c *catalog) names() naming {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.namesLocked()
}

func (c *catalog) namesLocked() naming {
	n := naming{layout: c.layout, zero: c.state.Zero, writer: fmt.Sprintln(writerTag+c.component, c.state.Term)}
	if c.state.Renamed {
		n.Playlist, n.Live = n.secondKey(n.Playlist), n.secondKey(n.Live)
	}
	return n
}

// takeNumber is called with c.mu held. While another run may exist, each node keeps to its own blocks of numbers.
func (c *catalog) takeNumber() int {
	if c.state.Contested && c.state.Next%spareNumbers == 0 {
		c.state.Next = c.runs.Members().ownBlock(c.state.Next)
	}
	c.state.Next++
	return c.state.Next - 1
}

// add appends a segment of this run, at its time. c.mu is held.
func (c *catalog) add(e entry) {
	from, until := e.from(), e.until()

	isUsual := len(c.list) == 0 || (e.isCutAfter(c.list[len(c.list)-1]) && e.begun < c.list.end()+c.duration().Milliseconds())
	if !isUsual {
		if e.overlaps(c.list[len(c.list)-1]) {
			e.skipped = true
			c.aside = append(c.aside, e)
			return
		}

		c.list = append(c.list, c.fillers(c.list.last(), e)...)
		e = e.movedTo(c.list.end())
	}
	c.list = append(c.list, c.list.rounded(e, c.duration()).stamped(from, until))
}

// listed also returns how many entries precede them that the playlists lack. c.mu is held.
func (c *catalog) listed() (list entries, omitted int) {
	return c.list.listed(), max(0, slices.IndexFunc(c.list, func(e entry) bool { return !e.skipped }))
}

// hasSource reports whether this run can store an entry. c.mu is held.
func (c *catalog) hasSource(e entry) bool {
	if e.filler {
		return c.filler != nil
	}
	return c.hasFiles(e)
}

func (c *catalog) hasFiles(e entry) bool {
	return c.sizeOf(spool.SegmentName(e.number)) > 0 && c.sizeOf(spool.InitName(e.init)) > 0
}

// sizeOf is 0 for a file that is not in the run's directory.
func (c *catalog) sizeOf(name string) int64 { return fileSize(c.upload.Folder(), name) }

func fileSize(folder, name string) int64 {
	info, err := os.Lstat(filepath.Join(folder, name))
	if err != nil {
		return 0
	}
	return info.Size()
}

func (c *catalog) manifest() manifest {
	c.mu.Lock()
	defer c.mu.Unlock()
	m := manifest{Version: fragmentedManifest, Layout: c.layout, Ended: c.ended, egressState: c.packed()}
	if c.Transport {
		m.Version = transportManifest
	}
	return m
}

func (c *catalog) writeManifest() error {
	c.writing.Lock()
	defer c.writing.Unlock()

	text, _ := json.Marshal(c.manifest()) // plain data
	if err := durable.WriteFile(filepath.Join(c.upload.Folder(), spool.ManifestName), text, 0o644); err != nil {
		return fmt.Errorf("the list of segments cannot be written: %w", err)
	}
	return nil
}
