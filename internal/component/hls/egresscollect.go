package hls

import (
	"context"
	"slices"
	"time"
)

// collect brings the segments that earlier runs have left into this run's directory, until ctx is done.
func (e *egress) collect(ctx context.Context) {
	c := &collector{room: e.seat.Room(), component: e.seat.ID(), streams: e.Streams, folder: e.upload.Folder(), stored: true, log: e.seat.Log()}
	c.run(ctx, func(ctx context.Context, from source) error {
		text, err := c.read(ctx, from, manifestName)
		if err != nil {
			return err
		}
		m, err := readManifest(text)
		if err != nil {
			return err
		}
		wanted, err := e.merge(unpack(m.Series))
		if err != nil {
			return err
		}

		for _, s := range wanted {
			if err := e.fetch(ctx, c, from, s); err != nil {
				return err
			}
		}
		if err := e.writeManifest(); err != nil {
			return err
		}
		c.release(ctx, from, true)
		return nil
	})
}

// merge adds what only an earlier run knows, and returns the segments whose files are needed, the awaited ones first.
func (e *egress) merge(theirs entries) (wanted entries, _ error) {
	e.mu.Lock()
	defer e.mu.Unlock()
	var awaited, others entries
	for _, s := range theirs {
		s.stored = s.stored && !e.local
		i, known := e.list.find(s.number)
		switch {
		case s.number >= e.ownFirst, known && e.list[i].begun != s.begun:
			return nil, errConflict
		case known:
			e.list[i].stored = e.list[i].stored || s.stored
		default:
			s.skipped = s.skipped || slices.ContainsFunc(e.list[i:], func(later entry) bool { return !later.waits() })
			e.list = slices.Insert(e.list, i, s)
		}

		if own := e.list[i]; own.waits() {
			awaited = append(awaited, own)
		} else if !own.stored || e.local {
			others = append(others, own)
		}
	}

	e.save()
	slices.Reverse(others) // the playlist on a new disk then has no hole
	return append(awaited, others...), nil
}

// fetch does nothing if the leftover lacks the segment, because the directory of another run may have it.
func (e *egress) fetch(ctx context.Context, c *collector, from source, s entry) error {
	if from.node != "" && !s.waits() && e.lowOnSpace() {
		return errLowSpace
	}
	for _, name := range []string{initName(s.init), segmentName(s.number)} {
		if _, err := c.fetch(ctx, from, name); err != nil {
			return err
		}
	}
	if !e.hasFiles(s) {
		return nil
	}

	e.mu.Lock()
	defer e.mu.Unlock()
	e.collected, e.awaitUntil = append(e.collected, s.number), time.Now().Add(awaitTime)
	e.signal()
	return nil
}
