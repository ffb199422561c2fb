package hls

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"io/fs"
	"slices"
	"time"

	"github.com/fjord-media/fjord/internal/component/storage/store"
)

// Nodes that cannot reach each other may both reach the store. It then decides which run writes: a run replaces
// a playlist only if that is still the version which it has written.

// author says whose playlist the destination has under a key.
type author int

const (
	nobody     author = iota
	unknown           // the store does not allow reading
	earlierOne        // an egress that has begun before this one, or another program
	thisRun           // or a run that it continues. The playlist has no end.
	rival             // another run of this egress, or a later egress. The playlist has no end.
	finisher          // likewise, with an end
)

var (
	errSucceeded = errors.New("another run of the egress writes its playlist")
	errTaken     = errors.New("an earlier recording has the playlist's name")
)

// finding is what the destination has under the key of a playlist.
type finding struct {
	author  author
	text    []byte
	version string
	begun   int64 // the date of its first segment
}

func (c *catalog) inspect(ctx context.Context, key string) (f finding, err error) {
	f.text, f.version, err = c.upload.Fetch(ctx, key)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return finding{author: nobody}, nil
	case errors.Is(err, store.ErrUnreadable):
		return finding{author: unknown}, nil
	case err != nil:
		return f, err
	}

	_, dated, _ := bytes.Cut(f.text, []byte(dateTag))
	date, _, _ := bytes.Cut(dated, []byte("\n"))
	begun, _ := time.Parse(dateLayout, string(date)) // the zero time is earlier than any
	f.begun = begun.UnixMilli()

	c.mu.Lock()
	defer c.mu.Unlock()
	names, last := c.namesLocked(), f.text[max(0, bytes.LastIndex(f.text, []byte(dateTag))):]
	isLast := func(e entry) bool {
		return e.stored && bytes.Contains(last, []byte(dateOf(e.begun))) && names.isIn(last, e)
	}

	switch {
	case f.begun < c.origin():
		f.author = earlierOne
	case bytes.HasSuffix(f.text, []byte(endList)):
		f.author = finisher
	case slices.ContainsFunc(c.list, isLast):
		f.author = thisRun
	default:
		f.author = rival
	}
	return f, nil
}

// origin is the time at which the egress has begun to record. c.mu is held.
func (c *catalog) origin() int64 {
	if len(c.list) == 0 {
		return c.state.Zero
	}
	return min(c.list[0].begun, cmp.Or(c.state.Zero, c.list[0].begun))
}

// isIn reports whether the text of a playlist names an entry.
func (n naming) isIn(text []byte, e entry) bool {
	return bytes.Contains(text, []byte("\n"+uriOf(n.segmentName(e))+"\n"))
}

// fence is what a run knows about one of its playlists.
type fence struct {
	version string // that it has written; "": it must look first
	// entitled says that the run has just claimed the egress, so it takes the playlist from a rival.
	entitled  bool
	doubted   bool // it must look first, because the store may lack conditions
	uncertain bool // its last write has got no response
	broken    bool // the store rejects a condition that holds
}

// replace stores a playlist, unless its name belongs to another run or recording.
func (c *catalog) replace(ctx context.Context, f *fence, key string, text []byte) error {
	err := c.replaceOnce(ctx, f, key, text, false)
	if errors.Is(err, store.ErrChanged) {
		err = c.replaceOnce(ctx, f, key, text, true)
	}
	return err
}

func (c *catalog) replaceOnce(ctx context.Context, f *fence, key string, text []byte, rejected bool) error {
	st := c.current()
	keeps := c.KeepExisting && st.Wrote == 0 && !st.Renamed && key == c.Playlist
	condition := store.Condition{Absent: keeps, Version: f.version}

	if f.version == "" || f.doubted || rejected {
		found, err := c.inspect(ctx, key)
		if err != nil {
			return err
		}
		if bytes.Equal(found.text, text) {
			*f = fence{version: found.version, broken: f.broken}
			return nil
		}
		if condition, err = f.conditionFor(found, keeps, rejected); err != nil {
			return err
		}
	}
	if f.broken {
		condition.Version = ""
	}

	version, err := c.upload.Send(ctx, store.Object{Key: key, Data: text}, condition)
	if err == nil {
		*f = fence{version: version, broken: f.broken}
		c.noteWritten()
	} else if !errors.Is(err, store.ErrChanged) && !store.Refused(err) {
		f.uncertain = true
	}
	return err
}

// conditionFor decides about a write. keeps says that it must not replace an earlier recording, and rejected that
// the store has just rejected its condition.
func (f *fence) conditionFor(found finding, keeps, rejected bool) (store.Condition, error) {
	switch {
	case found.author == unknown && !rejected:
		return store.Condition{Absent: keeps, Version: f.version}, nil
	case found.author == nobody:
		return store.Condition{Absent: keeps}, nil
	case keeps && (found.author == earlierOne || found.author == unknown):
		return store.Condition{}, errTaken
	case found.author == finisher, found.author == rival && !f.entitled, found.author == unknown && !f.entitled && !f.uncertain:
		return store.Condition{}, errSucceeded
	}

	f.broken = f.broken || (rejected && found.version != "" && found.version == f.version)
	f.version = found.version
	return store.Condition{Version: found.version}, nil
}
