package segments

import (
	"context"
	"slices"
	"time"

	"github.com/fjord-media/fjord/internal/base/run"
	"github.com/fjord-media/fjord/internal/component/storage/spool"
)

// collect brings the segments that other runs have left into this run's directory, until ctx is done. After a
// partition, those may have begun later than this one.
func (e *egress) collect(ctx context.Context) {
	c := &spool.Collector{Room: e.seat.Room(), Component: e.seat.Output.ID, Leftovers: e.Leftovers, Nodes: e.Nodes, Folder: e.upload.Folder(), Stored: true, Log: e.seat.Log()}
	c.Run(ctx, func(ctx context.Context, from spool.Source) error {
		text, err := c.Read(ctx, from, spool.ManifestName)
		if err != nil {
			return err
		}
		m, err := readManifest(text)
		if err != nil {
			return err
		}
		wanted, err := e.merge(m)
		if err != nil {
			return err
		}

		for _, s := range wanted {
			if err := e.fetch(ctx, c, from, s); err != nil {
				return err
			}
		}
		if m.Term > e.current().Term {
			e.beginTerm(m.Term + 1)
		}
		if err := e.writeManifest(); err != nil {
			return err
		}
		c.Release(ctx, from, true)
		e.merged.Store(true)
		run.Wake(e.wake)
		return nil
	})
}

// merge adds what only another run knows, and returns the segments whose files are needed, the awaited ones first.
func (e *egress) merge(m manifest) (wanted entries, _ error) {
	e.mu.Lock()
	defer e.mu.Unlock()
	line, aside := unpack(m.Series), unpack(m.Aside)
	theirs := slices.Concat(line, aside)
	if len(theirs) == 0 {
		return nil, nil
	}

	known := e.byNumber()
	clashes := func(s entry) bool {
		own := known[s.number]
		return e.growing[s.number] || (own != nil && (own.begun != s.begun || own.filler != s.filler))
	}
	hasOtherNames := m.Layout.Transport != e.Transport || (m.Apart && m.Zero != e.state.Zero)
	if hasOtherNames || slices.ContainsFunc(theirs, clashes) {
		return nil, spool.ErrConflict
	}

	var unknown entries
	for _, s := range theirs {
		s.stored = s.stored && !e.local
		if own := known[s.number]; own == nil {
			unknown = append(unknown, s)
		} else if s.stored && !own.stored {
			own.stored, own.init, own.apart = true, s.init, s.apart
		}
		e.state.Next = max(e.state.Next, s.number+1)
	}

	for _, s := range unknown {
		e.addLate(s, m)
	}
	if m.Term > e.state.Term && m.Zero == e.state.Zero {
		e.adopt(line, m.egressState)
	}
	e.save()
	return e.wanted(theirs), nil
}

// byNumber is valid until an entry is added. c.mu is held.
func (c *catalog) byNumber() map[int]*entry {
	known := map[int]*entry{}
	for _, list := range []entries{c.list, c.aside} {
		for i := range list {
			known[list[i].number] = &list[i]
		}
	}
	return known
}

// addLate continues the playlists with a segment of another run, if this run has not passed it. e.mu is held.
func (e *egress) addLate(s entry, from manifest) {
	if len(e.list) == 0 && e.state.Zero == 0 {
		e.state.Zero, e.state.Timed = from.Zero, from.Timed
	}

	isNext := len(e.list) == 0 || !s.collides(e.list.last())
	if isNext && !e.hasBegun {
		e.list = append(e.list, s)
	} else {
		s.skipped = true
		e.aside = append(e.aside, s)
	}
}

// adopt continues the playlists of a later run, which players have seen. What this run has recorded meanwhile
// goes aside. All entries of the line are known. e.mu is held.
func (e *egress) adopt(line entries, theirs egressState) {
	own, known := slices.Concat(e.list, e.aside), e.byNumber()
	e.list, e.aside = nil, nil
	for _, s := range line {
		listed := *known[s.number]
		listed.skipped = s.skipped
		e.list = append(e.list, listed)
		delete(known, s.number)
	}

	for _, s := range own {
		switch {
		case known[s.number] == nil:
		case !s.skipped && (len(e.list) == 0 || !s.overlaps(e.list[len(e.list)-1])):
			e.list = append(append(e.list, e.fillers(e.list.last(), s)...), s)
		case !s.filler:
			s.skipped = true
			e.aside, e.collected = append(e.aside, s), append(e.collected, s.number)
		}
	}

	e.state.Size, e.state.Renamed = max(e.state.Size, theirs.Size), e.state.Renamed || theirs.Renamed
	e.awaitUntil = time.Now().Add(awaitTime)
}

// wanted picks the segments whose files this run needs. e.mu is held.
func (e *egress) wanted(theirs entries) entries {
	var awaited, others entries
	known := e.byNumber()
	for _, s := range theirs {
		switch own := known[s.number]; {
		case own == nil || own.filler:
		case own.waits():
			awaited = append(awaited, *own)
		case !own.stored || e.local:
			others = append(others, *own)
		}
	}

	slices.Reverse(others) // the playlist on a new disk then has no hole
	return append(awaited, others...)
}

// fetch does nothing if the leftover lacks the segment, because the directory of another run may have it.
func (e *egress) fetch(ctx context.Context, c *spool.Collector, from spool.Source, s entry) error {
	if from.Node != "" && !s.waits() && e.lowOnSpace() {
		return spool.ErrLowSpace
	}
	for _, name := range []string{spool.InitName(s.init), spool.SegmentName(s.number)} {
		if _, err := c.Fetch(ctx, from, name); err != nil {
			return err
		}
	}
	if !e.hasFiles(s) {
		return nil
	}

	e.mu.Lock()
	defer e.mu.Unlock()
	e.collected, e.awaitUntil = append(e.collected, s.number), time.Now().Add(awaitTime)
	run.Wake(e.wake)
	return nil
}
