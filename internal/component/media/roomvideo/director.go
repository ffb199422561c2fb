package roomvideo

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync/atomic"
	"time"

	"github.com/fjord-media/fjord/internal/base/run"
	"github.com/fjord-media/fjord/internal/component"
	"github.com/fjord-media/fjord/sfu"
)

const (
	planPeriod  = 250 * time.Millisecond
	blackPeriod = 500 * time.Millisecond
	// quiet is how long a keyframe is waited for, and a frame while another video is available.
	// Shared screens send a frame every second.
	quiet = 3 * time.Second
	// tileQuiet is how long a camera stays visible without a frame. Some send one every 5 s.
	tileQuiet = 7 * time.Second
	// videoTimeout is how long a room that has audio is given to publish video, too.
	videoTimeout = 2 * time.Second
	// hold is how long a video is shown at least, when others speak.
	hold = 4 * time.Second
	// handoverWait is how long a video is still passed through while the composer waits for its
	// keyframe.
	handoverWait = 10 * time.Second
	// rejectionPenalty is how long other videos are preferred to one that was unusable.
	rejectionPenalty = time.Minute
	// problemHold is how long a problem shows after its cause. component.Problems clears none sooner.
	problemHold = 2 * time.Second
	// A composer that has failed is retried after a pause, which doubles.
	firstRetry = 2 * time.Second
	maxRetry   = 5 * time.Minute
)

// rejection records that a track could not be passed through. err is nil if it had no keyframe.
type rejection struct {
	at  int64
	err error
}

// director decides what is emitted: a track as it is, the composer's frames, or black. It changes
// between them at keyframes, so that what is shown continues until its successor is ready.
// Its times are on the room's clock.
type director struct {
	Options
	seat     *component.Seat
	now      func() int64
	group    *run.Group
	arrivals chan arrival
	sources  map[*sfu.Track]*source
	rejected map[*sfu.Track]rejection
	reported map[string]int64 // when each part last had a problem
	planned  int64
	last     atomic.Int64 // the time of the last frame that was emitted; 0: there was none

	passing      *source
	passingSince int64
	successor    *sfu.Track // is passed through from its next keyframe on

	composer      *composer
	composerSince int64
	spotlight     spotlight
	attendees     attendees // with Placeholders
	slots         []slot    // with ConstantSize
	composing     bool      // the composer emits, and nothing else does
	failure       error
	retryAt       int64
	retry         time.Duration

	black      [][][]byte
	blackCount int
	blackShown bool  // the last frame was black
	firstTrack int64 // when the room had one
}

func (d *director) run(ctx context.Context) error {
	tick := time.NewTicker(planPeriod)
	defer tick.Stop()
	changed := d.plan()
	for {
		var failed <-chan struct{}
		if d.composer != nil {
			failed = d.composer.done
		}
		select {
		case <-ctx.Done():
			d.flush()
			return d.group.Err()
		case a := <-d.arrivals:
			if d.take(a) {
				continue
			}
		case <-failed:
			d.retry = min(max(2*d.retry, firstRetry), maxRetry)
			d.failure, d.retryAt = d.composer.err, d.now()+int64(d.retry)
			d.stopComposer(0)
		case <-changed:
		case <-tick.C:
		}
		if err := d.group.Err(); err != nil { // a panic
			return err
		}
		changed = d.plan()
	}
}

// flush emits what has arrived.
func (d *director) flush() {
	end := d.now()
	d.successor = nil
	d.subscribe(nil)
	for len(d.sources) > 0 && d.group.Err() == nil {
		select {
		case a := <-d.arrivals:
			d.take(a)
		case <-time.After(planPeriod):
		}
	}
	d.stopComposer(end)
}

func (d *director) emit(unit [][]byte, at int64) (keyFrameDue bool, err error) {
	at = max(at, d.last.Load()+int64(time.Millisecond))
	if keyFrameDue, err = d.Emit(unit, at); err == nil {
		d.last.Store(at)
	}
	return keyFrameDue, err
}

// take routes the frames of a source. It reports false if the plan is outdated.
func (d *director) take(a arrival) bool {
	s, now := a.source, d.now()
	if len(a.frames) == 0 {
		if delete(d.sources, s.track); d.passing == s {
			d.passing = nil
		}
		return true // the track may still be listed, so a new plan would open it again
	}
	current := now-s.heard < int64(tileQuiet)
	s.heard = now
	for _, f := range a.frames {
		if f.Key && s.track.Simulcast() {
			of, _ := codecOf(s.track)
			s.layers.observe(f.RID, of.size(f))
		}
		switch {
		case !f.Key:
		case d.composing && s.track == d.successor && s.awaitsBestLayer(f, now): // each change of size interrupts players
		case s.track == d.successor:
			d.stopComposer(f.At)
			d.passing, d.passingSince, d.successor, current = s, now, nil, false
		case s.tile != nil && !d.composing && d.passing == nil:
			d.beginComposing(f.At)
		}
		if s.tile != nil {
			s.tile.push(f)
		}
		if s == d.passing && !d.pass(s, f) {
			current = false
		}
	}
	return current
}

// pass emits a frame as it is, and reports whether it was usable.
func (d *director) pass(s *source, f component.Frame) bool {
	due, err := d.emit(f.NALs, f.At)
	if due {
		s.input.RequestKeyFrame()
	}
	if err != nil {
		d.rejected[s.track], d.passing = rejection{d.now(), err}, nil
		return false
	}
	delete(d.rejected, s.track)
	d.blackShown = false
	return true
}

func (d *director) beginComposing(at int64) {
	d.composer.beginAt(max(at, d.last.Load()+1))
	d.composing, d.passing, d.blackShown = true, nil, false
	clear(d.rejected)
}

// stopComposer returns when the composer has emitted its frames before end.
func (d *director) stopComposer(end int64) {
	if d.composer == nil {
		return
	}
	d.composer.finish(end)
	d.composer, d.composing, d.slots = nil, false, nil
	for _, s := range d.sources {
		s.tile = nil
		s.input.Prefer(bestLayer)
	}
}

// plan adapts to the room's tracks, and returns a channel that is closed when they change.
func (d *director) plan() <-chan struct{} {
	published, changed := d.seat.Tracks()
	tracks := d.followMoves(slices.Clone(published))
	if d.FFmpeg == "" {
		preferH264(tracks)
	}
	now := d.now()
	if pause := now - d.planned; pause > int64(4*planPeriod) { // frames could not arrive meanwhile
		for _, s := range d.sources {
			s.heard = min(now, s.heard+pause)
		}
	}
	if d.planned = now; d.firstTrack == 0 && len(tracks) > 0 {
		d.firstTrack = now
	}
	maps.DeleteFunc(d.rejected, func(t *sfu.Track, _ rejection) bool { return !slices.Contains(tracks, t) })
	limit := tileQuiet
	if d.passing != nil && slices.ContainsFunc(tracks, func(t *sfu.Track) bool { return t.Kind() == sfu.Video && t != d.passing.track }) {
		limit = quiet
	}
	if s := d.passing; s != nil && now-s.heard > int64(limit) {
		d.passing = nil
	} else if s != nil && now-s.heard > int64(quiet/2) { // a screen that does not change
		s.requestKeyFrame(now, keyFramePeriod)
	}
	problems := map[string]error{}
	available := d.FFmpeg != "" && now >= d.retryAt
	videos := d.videos(tracks, available, problems)
	needed := len(videos) > 1 || len(videos) == 1 && !isH264(videos[0])
	if d.ConstantSize {
		needed = d.firstTrack != 0 || d.Live
	}
	if d.Placeholders && d.seat.Selector == nil { // the video of one participant is black while it has no camera
		d.attendees.follow(tracks, d.seat.IsParticipant, now)
	}
	d.spotlight.follow(slices.Concat(videos, d.attendees.speakersWithout(videos)), tracks, now)
	switch {
	case available && needed:
		d.planComposed(videos, published, now, problems)
	case d.ConstantSize:
		d.subscribe(nil)
	default:
		d.planPassed(tracks, videos, now, problems)
	}
	if !d.ConstantSize && !d.composing && d.passing == nil {
		d.showBlack(now)
	}
	d.report(problems, now)
	return changed
}

// videos returns the unmuted video tracks that can be shown, and notes why others cannot.
func (d *director) videos(tracks []*sfu.Track, canDecode bool, problems map[string]error) (videos []*sfu.Track) {
	for _, t := range tracks {
		if t.Kind() != sfu.Video || t.MutedBy() != "" {
			continue
		}
		switch _, known := codecOf(t); {
		case !known:
			leftOut(problems, t, fmt.Errorf("its codec %s is not supported", t.Config().Codec))
		case canDecode || isH264(t):
			videos = append(videos, t)
		case d.FFmpeg == "":
			leftOut(problems, t, fmt.Errorf("%s must be transcoded, and ffmpeg is not installed on the server", t.Config().Codec))
		}
	}
	return videos
}

func (d *director) planComposed(videos, published []*sfu.Track, now int64, problems map[string]error) {
	if d.successor = nil; d.composer == nil {
		d.composer, d.composerSince = d.startComposer(), now
	}
	chosen := chooseTiles(videos)
	if t := d.spotlight.track; slices.Contains(videos, t) && d.Format.Layout != "" && !slices.Contains(chosen, t) {
		chosen[len(chosen)-1] = t
	}
	if len(chosen) < len(videos) {
		problems["tiles"] = fmt.Errorf("the composed video shows only %d of the room's %d videos", len(chosen), len(videos))
	}
	d.subscribe(chosen)
	for _, t := range chosen {
		if s := d.sources[t]; s.tile == nil && !s.stopped {
			of, _ := codecOf(t)
			s.tile = d.composer.newTile(of)
		}
	}
	d.showTiles(chosen, published, now, problems)
	switch {
	case d.composing:
	case d.ConstantSize:
		d.beginComposing(now)
	case d.passing != nil && d.passing.tile != nil:
		// The video is passed through until its tile can replace it.
		status := d.passing.tile.status()
		if status.hasFrame || now-d.composerSince > int64(handoverWait) && (status.needsKeyFrame || status.fault != nil) {
			d.beginComposing(now - int64(Delay))
		}
	case slices.ContainsFunc(chosen, func(t *sfu.Track) bool { s := d.sources[t]; return s.tile != nil && s.tile.status().hasFrame }):
		d.beginComposing(now - int64(Delay))
	}
}

var errNoKeyFrame = errors.New("it has sent no keyframe")

// showTiles gives the composer its scene. published must be the list from which tracks were chosen: a track
// that is only in a newer one would count as muted, and its predecessor would lose its place.
func (d *director) showTiles(tracks, published []*sfu.Track, now int64, problems map[string]error) {
	next := scene{from: now}
	var slots []slot
	for _, t := range tracks {
		s := d.sources[t]
		if s == nil || s.tile == nil || s.stopped {
			continue
		}
		status, screen, silent := s.tile.status(), t.Screen(), now-s.heard >= int64(tileQuiet)
		if status.fault != nil {
			problems[component.TrackKey(t)] = fmt.Errorf("the decoder for the video of %s was restarted: %w", t.Owner(), status.fault)
		} else if silent && !status.hasFrame {
			leftOut(problems, t, errNoKeyFrame)
		}
		next.tiles = append(next.tiles, s.tile)
		// A screen may send nothing while it does not change.
		if status.hasFrame && (screen || !silent) || !silent && status.fault == nil {
			slots = append(slots, slot{track: t, tile: s.tile, seen: now})
		}
	}
	if d.ConstantSize {
		slots = keepSlots(d.slots, append(slots, d.attendees.placeholders(slots, now)...), published, now)
		d.slots = slots
	}
	var large *tile
	for _, s := range slots {
		if next.visible = append(next.visible, s.tile); !slices.Contains(next.tiles, s.tile) {
			next.tiles = append(next.tiles, s.tile)
		}
		if s.track.Screen() {
			next.screen = s.tile
		}
		if continues(s.track, d.spotlight.track) {
			large = s.tile
		}
	}
	d.Format.arrange(&next, large)
	d.composer.show(next)
	d.limitDecoding(next, now)
}

// planPassed chooses one of the videos, which are all H.264.
func (d *director) planPassed(tracks, videos []*sfu.Track, now int64, problems map[string]error) {
	if !d.composing || len(videos) == 0 {
		d.stopComposer(now)
	}
	if s := d.sources[d.successor]; s != nil && d.passing == nil && !d.composing && now-s.heard > int64(quiet) {
		d.rejected[s.track] = rejection{now, d.rejected[s.track].err} // it must not keep other videos out
	}
	usable := slices.DeleteFunc(slices.Clone(videos), func(t *sfu.Track) bool {
		r, rejected := d.rejected[t]
		// Waiting for a keyframe costs nothing while another video is shown.
		return rejected && now-r.at < int64(rejectionPenalty) && (r.err != nil || d.passing == nil)
	})
	if len(usable) == 0 {
		usable = videos
		if len(videos) > 1 { // each gets its turn
			usable = []*sfu.Track{slices.MinFunc(videos, func(a, b *sfu.Track) int { return cmp.Compare(d.rejected[a].at, d.rejected[b].at) })}
		}
	}
	var shown *sfu.Track
	if d.passing != nil && slices.Contains(usable, d.passing.track) {
		shown = d.passing.track
	}
	d.successor = choose(usable, tracks, shown)
	if shown != nil && (d.successor == shown || now-d.passingSince < int64(hold) && !d.successor.Screen()) {
		d.successor = nil
	}
	d.subscribe(slices.DeleteFunc([]*sfu.Track{shown, d.successor}, func(t *sfu.Track) bool { return t == nil }))
	if s := d.sources[d.successor]; s != nil {
		s.requestKeyFrame(now, keyFramePeriod)
	}
	if d.composing {
		d.showTiles(videos, tracks, now, problems)
	}
}

// showBlack emits a black frame when one is due. A video that is about to begin is waited for,
// because each change of size interrupts players.
func (d *director) showBlack(now int64) {
	since, wait := d.last.Load(), blackPeriod-planPeriod/2
	switch expected := len(d.sources) > 0; {
	case since == 0 && expected:
		since, wait = d.firstTrack, MaxWait-planPeriod
	case since == 0:
		since, wait = d.firstTrack, videoTimeout
	case expected && !d.blackShown:
		wait = quiet
	}
	if since != 0 && now-since >= int64(wait) {
		_, _ = d.emit(d.black[d.blackCount%len(d.black)], now)
		d.blackCount, d.blackShown = d.blackCount+1, true
	}
}

func leftOut(problems map[string]error, t *sfu.Track, cause error) {
	problems[component.TrackKey(t)] = fmt.Errorf("video of %s is left out: %w", t.Owner(), cause)
}

// report shows the problems, and clears all others that it has shown.
func (d *director) report(problems map[string]error, now int64) {
	for t, r := range d.rejected {
		if r.err != nil {
			leftOut(problems, t, r.err)
		}
	}
	if d.composer != nil {
		problems["cpu"], problems["encoder"] = d.composer.problems()
	}
	if d.composing && d.last.Load() > d.composerSince || now-d.retryAt > int64(maxRetry) {
		d.failure, d.retry = nil, 0
	}
	if d.failure != nil {
		problems["composer"] = fmt.Errorf("videos cannot be composed or transcoded: %w", d.failure)
	}
	for part, err := range problems {
		if err != nil {
			d.Problems.Update(part, err)
			d.reported[part] = now
		}
	}
	for part, at := range d.reported {
		if now-at > int64(problemHold) {
			d.Problems.Report(part, nil)
			delete(d.reported, part)
		}
	}
}
