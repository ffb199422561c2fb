package hls

import (
	"context"
	"encoding/json"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/fjord-media/fjord/internal/component"
	"github.com/fjord-media/fjord/internal/component/storage/store"
)

var (
	errInterrupted = errors.New("the segments were interrupted, because their node stopped abruptly")
	errDelayed     = errors.New("segments are delayed, and wait on the node's disk")
	errRefused     = errors.New("the store refuses to replace the playlist")
)

// receipt is the result of an egress, from the end of its last run until its upload has ended. The journal seals
// it. It is part of the format segments-2.
type receipt struct {
	Egress       string `json:"egress"` // see component.Progress
	Problem      string `json:"problem,omitzero"`
	Location     string `json:"location,omitzero"`
	LiveLocation string `json:"liveLocation,omitzero"`
	Segments     int    `json:"segments,omitzero"`
	Size         int64  `json:"size,omitzero"`
	Duration     int64  `json:"duration,omitzero"` // nanoseconds
	Began        int64  `json:"began,omitzero"`    // Unix nanoseconds

	Claim int64            `json:"claim,omitzero"`
	Files []component.File `json:"files,omitzero"`
	// OnlyFiles says that another run reports the end, or that this one has not ended.
	OnlyFiles bool `json:"onlyFiles,omitzero"`
}

func (r receipt) text() string {
	text, _ := json.Marshal(r) // plain data
	return string(text)
}

// readReceipt returns one without Egress for the journal of a run that has stored none.
func readReceipt(text string) (r receipt) {
	_ = json.Unmarshal([]byte(text), &r)
	return r
}

// leave keeps the directory until the next run has collected it. If none follows, it ends the playlists.
func (e *egress) leave() {
	e.change(func(*egressState) {
		e.ended = true
		e.save()
	})

	if err := e.writeManifest(); err != nil {
		e.seat.Log().Warn("The next run of an egress may lack segments", "reason", err)
	}
	e.upload.Pause()
	e.Streams.Leftovers.add(&leftover{
		room: e.seat.Room(), component: e.seat.ID(), folder: e.upload.Folder(), egress: true, tag: e.tag, upload: e.upload, release: func() {},
	})
}

// finish leaves the rest to the node's uploads. cause is why the egress has ended, if it has failed.
func (p *publisher) finish(cause error) {
	succeeded := p.yielded || succeeds(p.runs.standing(context.Background(), p.tag, false), p.current().Claim)

	ending, failure := p.ending(cause)
	if !succeeded {
		p.Progress.Report(p.options, ending)
	}
	_ = p.writeManifest() // on a full disk, the conclusion still has it in memory

	c := &conclusion{segmentStore: p.segments, full: p.full, live: p.live, wasIdle: p.unsure || p.isIdle(p.storedAt)}
	p.upload.Conclude(c.attempt, false, failure)
}

// ending ends the run. Its cause is a failure only if there is no segment, because what is stored plays.
func (e *egress) ending(cause error) (p component.Progress, failure error) {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.ended, e.state.Problem = true, component.JoinProblems(e.earlier, e.seat.Problem().Past)

	line, _ := e.arrange()
	if len(line) == 0 {
		failure = cause
	} else if cause != nil {
		e.state.Problem = component.JoinProblems(cause.Error(), e.state.Problem)
	}

	p = e.result(component.Ending, line)
	p.Problem = e.state.Problem
	return p, failure
}

// ReportOutcome reports the end of an egress for an outcome of store.KindSegments, or the delay of its end.
func ReportOutcome(report component.Reporter, o store.Outcome) {
	r := readReceipt(o.Webhook)
	options := component.Options{component.EgressOption: r.Egress}
	if r.OnlyFiles {
		if len(r.Files) > 0 {
			report.Report(options, component.Progress{Component: o.Component, Files: r.Files})
		}
		return
	}

	p := component.Progress{
		Component: o.Component, Stage: component.Ended, Err: o.Err, Problem: r.Problem, Location: r.Location, LiveLocation: r.LiveLocation,
		Segments: r.Segments, Size: r.Size, Duration: time.Duration(r.Duration), Began: r.Began, Claim: r.Claim, Files: r.Files,
	}
	if o.Retrying {
		p.Stage = component.Ending
	} else if o.Err == nil {
		p.Problem = withoutDelays(p.Problem)
	}
	if r.Segments == 0 && (o.Err == nil || errors.Is(o.Err, store.ErrNoMedia)) {
		p.Err, p.NoMedia = store.ErrNoMedia, true
	}
	report.Report(options, p)
}

// withoutDelays is for an egress that is stored: nothing waits any more, and a delay has lost nothing.
func withoutDelays(problem string) string {
	isDelay := func(cause string) bool {
		return strings.HasPrefix(cause, errDelayed.Error()) || strings.HasPrefix(cause, errRefused.Error())
	}
	return component.JoinProblems(slices.DeleteFunc(strings.Split(problem, "; "), isDelay)...)
}
