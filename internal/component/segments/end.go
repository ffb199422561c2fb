package segments

import (
	"context"
	"encoding/json"
	"errors"
	"time"

	"github.com/fjord-media/fjord/internal/component/storage/spool"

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

	Term  int64            `json:"claim,omitzero"`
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

// EgressOf returns the component.EgressOption in a journal, or "".
func EgressOf(e store.Entry) string { return readReceipt(e.Webhook).Egress }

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
	e.Leftovers.Add(&spool.Leftover{
		Room: e.seat.Room(), Component: e.seat.Output.ID, Folder: e.upload.Folder(), IsEgress: true, Egress: e.tag, Upload: e.upload, Release: func() {},
	})
}

// finish leaves the rest to the node's uploads. cause is why the egress has ended, if it has failed.
func (p *publisher) finish(cause error) {
	succeeded := p.yielded || succeeds(p.runs.standing(context.Background(), p.tag, p.component, false), p.current().Term)

	ending, failure := p.ending(cause)
	if !succeeded {
		p.Progress.Report(p.tag, ending)
	}
	_ = p.writeManifest() // on a full disk, the conclusion still has it in memory

	c := &conclusion{catalog: p.catalog, unsure: !p.wokeAt.IsZero() || p.isIdle(p.lookedAt)}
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
	p.Problem, p.Cause = e.state.Problem, component.CauseOf(cause)
	return p, failure
}

// ReportOutcome reports the end of an egress for an outcome of store.KindSegments, or the delay of its end.
func ReportOutcome(report component.Reporter, o store.Outcome) {
	r := readReceipt(o.Webhook)
	if r.OnlyFiles {
		if len(r.Files) > 0 {
			report.Report(r.Egress, component.Progress{Component: o.Component, Files: r.Files})
		}
		return
	}

	p := component.Progress{
		Component: o.Component, Stage: component.Ended, Err: o.Err, Problem: r.Problem, Location: r.Location, LiveLocation: r.LiveLocation,
		Segments: r.Segments, Size: r.Size, Duration: time.Duration(r.Duration), Began: r.Began, Term: r.Term, Files: r.Files,
	}
	if o.Retrying {
		p.Stage = component.Ending
	}
	if r.Segments == 0 && (o.Err == nil || errors.Is(o.Err, store.ErrNoMedia)) {
		p.Err, p.NoMedia = store.ErrNoMedia, true
	}
	report.Report(r.Egress, p)
}
