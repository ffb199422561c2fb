package segments

import (
	"cmp"
	"context"
	"errors"
	"fmt"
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
	// Beside a live playlist, a full one that is longer than longPlaylist is stored once per fullPeriod. Its
	// uploads would outweigh the media otherwise.
	longPlaylist, fullPeriod = 2 * time.Hour, time.Minute
)

// publisher is the goroutine of a run that writes to the destination.
type publisher struct {
	*egress

	yielded   bool // another run has taken the playlist
	rival     silence
	rivalTerm int64     // in the playlist
	lookedAt  time.Time // see mayList
	askedAt   time.Time

	outdated   bool      // the playlists lack a stored segment
	listFailed bool      // so a segment is next
	listedAt   time.Time // when they were written
	fullAt     time.Time // likewise
}

// publish stores segments and playlists. It returns when ctx is done, or when closing is closed and it is idle or fails.
func (p *publisher) publish(ctx context.Context, closing <-chan struct{}) {
	e := p.egress
	for retry, closed := firstRetry, false; ctx.Err() == nil; {
		worked, err := p.step(ctx)
		if ctx.Err() != nil {
			return
		}

		wait, wake := time.Second, e.wake // the next step may find that awaitTime is over
		switch {
		case err != nil:
			e.problems.Update("store", component.DelayError{Err: fmt.Errorf("%w: %w", errDelayed, err)})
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
	segmentFirst := catchingUp || (found && p.listFailed)
	switch {
	case p.outdated && !segmentFirst && p.mayList(ctx):
		return true, p.storePlaylists(ctx)
	case !found:
		return false, nil
	}

	if err := p.storeSegment(ctx, next); err != nil {
		return true, err
	}
	p.outdated, p.listFailed = p.outdated || !next.skipped || p.local, false
	return true, nil
}

// nextToStore prefers the segment that the playlists wait for to those that they have skipped.
func (p *publisher) nextToStore() (_ entry, found bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for i, e := range p.list {
		if !e.waits() {
			continue
		}
		if p.hasSource(e) {
			return e, true
		}
		if e.filler || time.Now().Before(p.awaitUntil) {
			break
		}
		p.list[i].skipped, p.outdated = true, true
	}

	for len(p.collected) > 0 {
		if e := p.find(p.collected[0]); e.skipped && !e.stored && p.hasFiles(*e) {
			return *e, true
		}
		p.collected = p.collected[1:]
	}
	return entry{}, false
}

// saveListed precedes each playlist, so that the run after a crash continues what players have seen.
func (p *publisher) saveListed() (list entries, omitted int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.save()
	return p.listed()
}

// storePlaylists tries a refused playlist again with the next segment, so that it holds up none.
func (p *publisher) storePlaylists(ctx context.Context) error {
	listed, omitted := p.saveListed()
	if len(listed) == 0 {
		p.outdated = false
		return nil
	}

	err := p.replaceBoth(ctx, listed, omitted)
	switch {
	case errors.Is(err, errSucceeded):
		p.seat.Log().Warn("Another run has taken over the playlist of an egress.")
		p.yielded = true
		return nil
	case errors.Is(err, errTaken):
		p.change(func(st *egressState) { st.Renamed, st.Apart = true, true })
		return nil
	case store.Refused(err):
		p.problems.Update("playlist", component.DelayError{Err: fmt.Errorf("%w: %w", errRefused, err)})
	case err != nil:
		p.listFailed = true
		return err
	default:
		p.problems.Report("playlist", nil)
	}

	p.outdated, p.listedAt = false, time.Now()
	isFirst := !p.active.Swap(true)
	p.report(isFirst)
	return nil
}

func (p *publisher) replaceBoth(ctx context.Context, listed entries, omitted int) (refusal error) {
	names := p.names()
	if names.Live == "" || listed.duration() <= longPlaylist || time.Since(p.fullAt) >= fullPeriod {
		if refusal = p.replace(ctx, names.Playlist, names.fullText(listed, false)); refusal != nil && !store.Refused(refusal) {
			return refusal
		}
		p.fullAt = time.Now()
	}
	if names.Live == "" {
		return refusal
	}

	return cmp.Or(p.replace(ctx, names.Live, names.liveText(listed, omitted, false)), refusal)
}

// report sends the result so far, at once if the stage or the problem has changed.
func (e *egress) report(changed bool) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.ended || e.succeeded || e.seat.Suspended() || (!changed && time.Since(e.reportedAt) < reportPeriod) {
		return
	}
	e.reportedAt = time.Now()

	p := e.result(component.Starting, nil) // another output may make the egress active
	hasPlaylist := e.active.Load() || slices.ContainsFunc(e.list, func(s entry) bool { return s.stored && s.number < e.ownFirst })
	if hasPlaylist {
		p = e.result(component.Active, e.list.only(entry.isStored))
	}
	problem := e.seat.Problem()
	p.Problem, p.Lasting = problem.Current, len(problem.Lasting)
	e.Progress.Report(e.tag, p)
}

// result describes some segments. e.mu is held.
func (e *egress) result(stage component.Stage, list entries) component.Progress {
	p := component.Progress{Component: e.seat.Output.ID, Stage: stage, Term: e.state.Term}
	if len(list) > 0 {
		p.Segments, p.Size, p.Duration, p.Began = len(list), e.state.Size, list.duration(), time.UnixMilli(list[0].begun).UnixNano()
	} else if stage == component.Ending { // there will be no playlist
		return p
	}

	names := e.namesLocked()
	if p.Location = e.upload.Location(names.Playlist); names.Live != "" {
		p.LiveLocation = e.upload.Location(names.Live)
	}
	return p
}
