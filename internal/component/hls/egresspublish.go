package hls

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/fjord-media/fjord/internal/component"
	"github.com/fjord-media/fjord/internal/component/storage/store"
)

const (
	// awaitTime is how long the playlists wait for the next file of an earlier run, whose node may be down.
	awaitTime = 3 * time.Second
	// The backoff doubles. It stays short, because viewers wait.
	firstRetry, longestRetry = 100 * time.Millisecond, 2 * time.Second
	// reportPeriod is how often the growing result is reported. Every node stores each report.
	reportPeriod = 10 * time.Second
	// A playlist with more entries than longPlaylist takes at most one part in fullShare of the publisher's
	// time, so that it does not hold up the live one.
	longPlaylist, fullShare = 2000, 5
)

// The names of the playlists in a run's directory.
const (
	fullFile = "full.m3u8"
	liveFile = "live.m3u8"
)

// publisher is the goroutine of a run that writes to the destination.
type publisher struct {
	*egress
	storedInit int       // the init segment that this run has stored last; -1: none
	outdated   bool      // the playlists lack a stored segment
	listedAt   time.Time // when they were written
	fullDue    time.Time // see fullShare
}

// publish stores segments and playlists. It returns when ctx is done, or when closing is closed and it is idle or fails.
func (e *egress) publish(ctx context.Context, closing <-chan struct{}) {
	p := publisher{egress: e, storedInit: -1}
	for retry, closed := firstRetry, false; ctx.Err() == nil; {
		worked, err := p.step(ctx)
		if ctx.Err() != nil {
			return
		}

		wait, wake := time.Second, e.wake // the next step may find that awaitTime is over
		switch {
		case err != nil:
			e.problems.Update("store", fmt.Errorf("%w: %w", errDelayed, err))
			wait, wake, retry = retry, nil, min(2*retry, longestRetry)
		case worked:
			e.problems.Report("store", nil)
			retry = firstRetry
			continue
		}
		if closed {
			return
		}

		select {
		case <-closing:
			closed = true
		case <-wake:
		case <-time.After(wait):
		}
	}
}

// step stores one segment or the playlists, and reports whether there was anything to store.
func (p *publisher) step(ctx context.Context) (worked bool, _ error) {
	next, found := p.nextToStore()
	catchingUp := found && (!next.skipped || p.local) && time.Since(p.listedAt) < p.duration()
	switch {
	case p.outdated && !catchingUp:
		return true, p.storePlaylists(ctx)
	case found:
		return true, p.storeSegment(ctx, next)
	}
	return false, nil
}

// nextToStore prefers the segment that the playlists wait for to those that they have skipped.
func (p *publisher) nextToStore() (_ entry, found bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for i, e := range p.list {
		if !e.waits() {
			continue
		}
		if p.hasFiles(e) {
			return e, true
		}
		if time.Now().Before(p.awaitUntil) {
			break
		}
		p.list[i].skipped, p.outdated = true, true
	}

	for len(p.collected) > 0 {
		i, _ := p.list.find(p.collected[0])
		if e := p.list[i]; e.skipped && !e.stored && p.hasFiles(e) {
			return e, true
		}
		p.collected = p.collected[1:]
	}
	return entry{}, false
}

func (e *egress) hasFiles(s entry) bool { return hasFiles(e.upload.Folder(), s) }

func hasFiles(folder string, s entry) bool {
	return fileSize(folder, segmentName(s.number)) > 0 && fileSize(folder, initName(s.init)) > 0
}

func (l layout) initObject(e entry) store.Object {
	return store.Object{File: initName(e.init), Key: l.key(l.initName(e))}
}

func (l layout) segmentObject(e entry) store.Object {
	return store.Object{File: segmentName(e.number), Key: l.key(l.segmentName(e))}
}

func (p *publisher) storeSegment(ctx context.Context, e entry) error {
	if e.init != p.storedInit {
		if err := p.upload.Send(ctx, p.initObject(e)); err != nil {
			return err
		}
		p.storedInit = e.init
	}
	object := p.segmentObject(e)
	if err := p.upload.Send(ctx, object); err != nil {
		return err
	}

	p.noteStored(e.number, p.sizeOf(object.File))
	p.outdated = p.outdated || !e.skipped || p.local
	if !p.local { // a run on another disk will need all segments
		_ = os.Remove(filepath.Join(p.upload.Folder(), object.File))
	}
	return nil
}

func (p *publisher) noteStored(number int, size int64) {
	p.mu.Lock()
	defer p.mu.Unlock()
	i, _ := p.list.find(number)
	if !p.list[i].stored {
		p.state.Size += size
	}
	p.list[i].stored = true
	if p.local { // the playlist is new on this disk, so no player counts on its beginning
		p.list[i].skipped = false
	}
}

// saveListed precedes each playlist, so that the run after a crash continues what players have seen.
func (p *publisher) saveListed() entries {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.save()
	return p.list.listed()
}

func (p *publisher) storePlaylists(ctx context.Context) error {
	listed := p.saveListed()
	all, began := listed, time.Now()
	if p.Live != "" && len(listed) > longPlaylist && began.Before(p.fullDue) {
		all = nil
	}
	objects, err := p.writePlaylists(p.upload.Folder(), all, listed, false)
	for _, o := range objects {
		if err == nil {
			err = p.upload.Send(ctx, o)
		}
	}
	if err != nil {
		return err
	}

	p.outdated, p.listedAt = false, time.Now()
	if all != nil {
		p.fullDue = began.Add(fullShare * time.Since(began))
	}
	if len(listed) > 0 {
		p.report(p.activate())
	}
	return nil
}

// writePlaylists writes the playlists into a run's directory, and returns them with the live one first.
func (l layout) writePlaylists(folder string, all, live entries, ended bool) (objects []store.Object, err error) {
	write := func(file, key string, text []byte) {
		name := filepath.Join(folder, file)
		if err == nil {
			_ = os.Remove(name) // the stored playlist may be a link to it
			err = writeMedia(name, text, ended)
		}
		objects = append(objects, store.Object{File: file, Key: key})
	}

	if l.Live != "" && len(live) > 0 {
		write(liveFile, l.Live, l.liveText(live, ended))
	}
	if len(all) > 0 {
		write(fullFile, l.Playlist, l.fullText(all, ended))
	}
	if err != nil {
		return nil, err
	}
	return objects, nil
}

// activate reports whether this run has stored its first playlist.
func (e *egress) activate() (first bool) {
	e.mu.Lock()
	defer e.mu.Unlock()
	first, e.active = !e.active, true
	return first
}

// report sends the result so far, at once if the stage or the problem has changed.
func (e *egress) report(changed bool) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.ended || e.seat.Suspended() || (!changed && time.Since(e.reportedAt) < reportPeriod) {
		return
	}
	e.reportedAt = time.Now()

	p := e.result(component.Starting, nil, 0) // another output may make the egress active
	hasPlaylist := e.active || slices.ContainsFunc(e.list, func(s entry) bool { return s.stored && s.number < e.ownFirst })
	if hasPlaylist {
		p = e.result(component.Active, e.list.only(func(s entry) bool { return s.stored }), e.state.Size)
	}
	problem := e.seat.Problem()
	p.Problem, p.Lasting = problem.Current, len(problem.Lasting)
	e.Progress.Report(e.options, p)
}

// result describes some segments.
func (e *egress) result(stage component.Stage, list entries, size int64) component.Progress {
	p := component.Progress{Component: e.seat.ID(), Stage: stage, Segments: len(list), Size: size, Duration: list.duration()}
	if len(list) > 0 {
		p.Began = time.UnixMilli(list[0].begun).UnixNano()
	} else if stage == component.Ending { // there will be no playlist
		return p
	}

	if p.Location = e.upload.Location(e.Playlist); e.Live != "" {
		p.LiveLocation = e.upload.Location(e.Live)
	}
	return p
}
