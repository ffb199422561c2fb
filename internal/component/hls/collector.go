package hls

import (
	"context"
	"errors"
	"slices"

	"github.com/fjord-media/fjord/internal/component/storage/spool"
)

var errSplit = errors.New("the stream has continued in another directory")

// collector adds the segments of leftovers to a stream.
type collector struct {
	spool.Collector
	stream     *stream
	own        numbers // the first of this run
	lowOnSpace func() bool
}

// segments lists what is to be copied.
func (c *collector) segments(ctx context.Context, from spool.Source) (list []*segment, _ error) {
	if !c.Stored {
		c.stream.mu.Lock()
		defer c.stream.mu.Unlock()
		return slices.DeleteFunc(slices.Clone(c.stream.segments), func(o *segment) bool { return !o.awaited }), nil
	}
	text, err := c.Read(ctx, from, spool.MediaName)
	if err != nil {
		return nil, err
	}
	if list, err = readPlaylist(string(text)); err != nil {
		return nil, err
	}
	claimUnnamed(list, c.stream.first, c.stream.lives())
	claimUnmarked(list, c.stream.first, c.stream.lives(), c.stream.component)
	return list, c.onDisk(func(a *archive) error { return a.admits(list, c.own) })
}

func (c *collector) onDisk(do func(*archive) error) error {
	d, done := c.stream.disk, make(chan error, 1)
	d.Add(0, func() error {
		if d.folder != c.Folder {
			done <- errSplit
		} else {
			done <- do(&d.archive)
		}
		return nil
	})
	return <-done
}

func (c *collector) collect(ctx context.Context, from spool.Source) error {
	list, err := c.segments(ctx, from)
	if err != nil {
		return err
	}
	copied, seconds := false, 0.0
	for _, o := range slices.Backward(list) { // viewers wait for the newest
		// A live stream keeps its short window on any disk, and lists no more than twice that.
		if seconds += o.duration; seconds > 2*shortWindow && !c.Has(spool.SegmentName(o.number)) && c.lowOnSpace() {
			return spool.ErrLowSpace
		}
		for _, name := range []string{spool.InitName(o.init), spool.SegmentName(o.number)} {
			added, err := c.Fetch(ctx, from, name)
			if err != nil {
				return err
			}
			copied = copied || added
		}
		if c.Has(spool.SegmentName(o.number)) {
			c.stream.arrived(o.number, c.Folder)
		}
	}
	if c.Stored && len(list) > 0 {
		index, err := c.Read(ctx, from, spool.IndexName)
		if err != nil {
			return err
		}
		if err := c.onDisk(func(a *archive) error { return c.merge(a, list, readSummary(string(index))) }); err != nil {
			return err
		}
	}
	c.Release(ctx, from, copied)
	return nil
}

// merge runs on the disk's goroutine.
func (c *collector) merge(a *archive, list []*segment, m summary) error {
	if err := a.merge(list, c.stream.first, m); err != nil {
		return err
	}

	if c.stream.persistent {
		c.stream.extendEarlier(a)
	}
	return nil
}
