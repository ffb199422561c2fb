package segments

import (
	"bytes"
	"context"
	"errors"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"time"

	"github.com/fjord-media/fjord/internal/component/storage/spool"

	"github.com/fjord-media/fjord/internal/component/media/mp4"
	"github.com/fjord-media/fjord/internal/component/storage/store"
)

// storeSegment uses the second prefix if the requested name belongs to another object, and from then on.
func (c *catalog) storeSegment(ctx context.Context, e entry) error {
	if e.filler {
		if c.fillerInit == nil {
			c.fillerInit = &e.number
		}
		e.init = *c.fillerInit
	}

	e.apart = c.current().Apart
	size, err := c.sendSegment(ctx, e)
	isTaken := errors.Is(err, store.ErrChanged)
	if !e.apart && (isTaken || store.Refused(err)) {
		e.apart = true
		size, err = c.sendSegment(ctx, e)
	}
	if err != nil {
		return err
	}

	c.noteStored(e, size, isTaken)
	if !c.local { // a run on another disk will need all segments
		// After a crash, only the manifest says that a segment without a file is stored. On a full disk, the removal helps.
		_ = c.writeManifest()
		_ = os.Remove(filepath.Join(c.upload.Folder(), spool.SegmentName(e.number)))
	}
	return nil
}

func (c *catalog) sendSegment(ctx context.Context, e entry) (size int64, err error) {
	names := c.names()
	init := store.Object{File: spool.InitName(e.init), Key: names.key(names.initName(e))}
	segment := store.Object{File: spool.SegmentName(e.number), Key: names.key(names.segmentName(e))}
	if size = c.sizeOf(segment.File); e.filler {
		if init.Data, segment.Data, err = c.fill(e); err != nil {
			return 0, err
		}
		size = int64(len(segment.Data))
	}

	if !c.Transport && init.Key != c.storedInit && !c.hasStoredInit(e) {
		if err := c.sendNew(ctx, init, e.apart); err != nil {
			return 0, err
		}
	}
	c.storedInit = init.Key
	return size, c.sendNew(ctx, segment, e.apart)
}

// hasStoredInit spares a request that a store may refuse as a replacement.
func (c *catalog) hasStoredInit(e entry) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	sharesInit := func(other entry) bool { return other.stored && other.init == e.init && other.apart == e.apart }
	return slices.ContainsFunc(c.list, sharesInit) || slices.ContainsFunc(c.aside, sharesInit)
}

// sendNew stores an object if its key is free. If that is unique to this egress, an object there is from an earlier attempt.
func (c *catalog) sendNew(ctx context.Context, o store.Object, unique bool) error {
	// A store may ignore the condition. Whoever has the first of a prefix's keys has them all.
	isFirst := c.current().Wrote == 0 || path.Ext(o.Key) == ".m3u8"
	if isFirst && !unique {
		switch _, err := c.upload.Version(ctx, o.Key); {
		case err == nil, errors.Is(err, store.ErrUnreadable) && c.KeepExisting:
			return store.ErrChanged
		case !errors.Is(err, fs.ErrNotExist) && !errors.Is(err, store.ErrUnreadable):
			return err
		}
	}

	_, err := c.upload.Send(ctx, o, store.Condition{Absent: true})
	switch isTaken := errors.Is(err, store.ErrChanged); {
	case isTaken && unique:
		return nil
	case isTaken || store.Refused(err):
		return c.compare(ctx, o, err)
	}
	return err
}

// compare returns nil if the destination has an object already, as after a lost response, and otherwise the failure.
func (c *catalog) compare(ctx context.Context, o store.Object, failure error) error {
	if o.Data == nil {
		o.Data, _ = os.ReadFile(filepath.Join(c.upload.Folder(), o.File)) // the next attempt reports a failure
	}
	if present, _, err := c.upload.Fetch(ctx, o.Key); err == nil && bytes.Equal(present, o.Data) {
		return nil
	}
	return failure
}

func (c *catalog) fill(e entry) (init, segment []byte, err error) {
	c.mu.Lock()
	filler, zero := c.filler, c.state.Zero
	c.mu.Unlock()

	segment, err = filler.Segment(time.Duration(e.from()-zero)*time.Millisecond, time.Duration(e.until()-zero)*time.Millisecond)
	if err != nil || !c.Transport {
		return filler.Init, segment, err
	}

	transport, err := mp4.NewTransport(filler.Init)
	if err == nil {
		segment, err = transport.Convert(segment, true)
	}
	return nil, segment, err
}

func (c *catalog) noteStored(stored entry, size int64, wasTaken bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.state.Apart = c.state.Apart || stored.apart
	c.state.Renamed = c.state.Renamed || (wasTaken && c.KeepExisting && c.state.Wrote == 0)

	e := c.find(stored.number)
	if e == nil { // a filler that the entries of another run have just replaced
		return
	}
	if !e.stored {
		c.state.Size += size
	}
	e.stored, e.init, e.apart = true, stored.init, stored.apart
	if c.local { // the playlist is new on this disk, so no player counts on its beginning
		e.skipped = false
	}
}
