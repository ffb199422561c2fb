package segments

import (
	"cmp"
	"context"
	"crypto/rand"
	"fmt"
	"os"
	"path/filepath"
	"sync/atomic"
	"time"

	"github.com/fjord-media/fjord/internal/component/storage/spool"

	"github.com/fjord-media/fjord/internal/base/run"
	"github.com/fjord-media/fjord/internal/component"
	"github.com/fjord-media/fjord/internal/component/storage/store"
)

// flushTime is how long a run that ends may still publish. The video takes the rest of component.Grace.
const flushTime = 500 * time.Millisecond

// egress is one meeting in one run of a component that has component.EgressOption.
type egress struct {
	Kind
	*catalog
	seat     *component.Seat
	options  Options
	problems *component.Problems
	wake     chan struct{} // there may be something to publish
	merged   atomic.Bool   // it has collected another run, until the publisher has looked
	active   atomic.Bool   // a playlist is stored

	// guarded by catalog.mu
	ownFirst   int          // the number of this run's first segment
	growing    map[int]bool // the numbers of its segments that are not listed yet
	hasBegun   bool         // it has had a sample
	succeeded  bool         // see publisher.yielded
	collected  []int        // the numbers of collected segments, until the publisher has looked at them
	earlier    string       // state.Problem at the start of the run
	awaitUntil time.Time    // for the files of earlier runs
	reportedAt time.Time
}

func (k Kind) newEgress(s *component.Seat, o Options) *egress {
	return &egress{
		Kind: k, catalog: &catalog{runs: k.Runs, component: s.Output.ID, tag: o.Egress},
		seat: s, options: o, problems: component.NewProblems(s), wake: make(chan struct{}, 1), growing: map[int]bool{},
	}
}

// previousRun is the state of the previous run, and the layout that continues it.
type previousRun struct {
	egressState
	layout layout
	found  bool
}

func (e *egress) previous() previousRun {
	var saved savedState
	p := previousRun{layout: layoutOf(e.options), found: e.seat.Restore(&saved)}
	switch {
	case saved.Folder != "":
		p.egressState, p.layout = saved.egressState, fragmentedLayoutOf(e.options)
	case saved.Transport != nil && p.layout.Transport:
		p.egressState = *saved.Transport
	}
	return p
}

// Run implements component.Kind.
func (k Kind) Run(ctx context.Context, s *component.Seat, given component.Options) error {
	return component.ByMeeting{Write: k.writeMeeting, Progress: k.Progress}.Run(ctx, s, given)
}

func (k Kind) writeMeeting(ctx context.Context, s *component.Seat, given component.Options) error {
	o := k.optionsIn(s.Room(), given).ofMeeting(s.Output.Began)
	e := k.newEgress(s, o)

	// The segments begin with the room's first track, as a file does.
	previous := e.previous()
	hasBegun := previous.hasBegun()
	preparing, prepared := context.WithTimeout(ctx, component.MaxOverlap-time.Second/2)
	defer prepared()
	writer := &segmentWriter{egress: e, origin: time.Now().Add(-time.Duration(s.Now()))}
	splice := &splicer{audioOnly: o.AudioOnly, duration: previous.layout.duration(), ready: prepared, overflow: component.OverflowOf(s)}
	splice.template.Emit = writer.add
	awaitMux := component.GoAwaited(s, "mux", func() error {
		if !hasBegun && !component.AwaitTrack(ctx, s) {
			return nil
		}
		return k.mux(ctx, s, o.Encoding, e.problems, splice)
	})
	if s.Overlapping() && hasBegun {
		<-preparing.Done()
	}

	orderly, cutOff := s.TakeOver()
	if ctx.Err() != nil && s.Suspended() { // the state stays that of the previous run
		return nil
	}
	if !cutOff { // otherwise this run keeps all that it holds, and collects the other's last segments like any late ones
		previous = e.previous()
	}
	if err := e.open(previous, orderly && !cutOff); err != nil {
		k.Progress.Report(o.Egress, component.Progress{Component: s.Output.ID, Stage: component.Ended, Err: err})
		return err
	}
	crashIfFatal(s, writer.open(splice))
	e.report(true)

	finishWrites := writer.disk.Start(s)
	publisher := &publisher{egress: e, lookedAt: time.Now()}
	stopPublishing := publisher.start(ctx)
	s.WatchProblem(func(component.ProblemState) { e.report(true) })

	awaitMux()
	err := splice.drain()
	finishWrites()
	stopPublishing()

	if s.Suspended() {
		e.leave()
	} else {
		publisher.finish(cmp.Or(err, component.Failure(ctx)))
	}
	return err
}

// open begins the run's directory, and continues the playlists of the previous run.
func (e *egress) open(previous previousRun, orderly bool) (err error) {
	s, target := e.seat, e.Uploads.Foreign(e.options.S3)
	e.local = target == nil && e.Uploads.Environment() == nil
	parent, name := filepath.Join(e.Resources, spool.Folder, s.Room()), s.Output.ID+"."+rand.Text()[:8]
	e.upload, err = e.Uploads.Begin(filepath.Join(parent, name), store.Entry{
		Room: s.Room(), Component: s.Output.ID, Kind: store.KindSegments, Target: target, Local: e.local, Headers: e.options.S3.Headers(),
		Webhook: receipt{Egress: e.tag, OnlyFiles: true}.text(),
	})
	if err != nil {
		return fmt.Errorf("folder of the segments: %w", err)
	}

	e.layout = previous.layout
	e.restore(previous.egressState)
	e.earlier, e.awaitUntil = e.state.Problem, time.Now().Add(awaitTime)
	e.state.Term = nextTerm(max(previous.Term, e.runs.standing(context.Background(), e.tag, e.component, false).Term))

	crashed := previous.found && !orderly
	if crashed {
		e.state.Next, e.state.Contested = e.runs.Members().ownBlock(e.state.Next+spareNumbers), true
	}
	if crashed && previous.hasBegun() {
		s.NoteLoss("crash", errInterrupted)
	}

	// This disk has the stored segments only if the previous run has used it.
	if _, err := os.Lstat(filepath.Join(parent, e.state.Folder)); e.local && err != nil {
		e.state.Size = 0
		for i := range e.list {
			e.list[i].stored, e.list[i].skipped = false, i < len(e.list)-liveWindow
		}
		for i := range e.aside {
			e.aside[i].stored = false
		}
	}

	e.change(func(st *egressState) {
		e.ownFirst, st.Folder = st.Next, name
		e.save()
	})

	// If this run has no segment, the manifest still lets its conclusion end the playlists.
	e.problems.Report("write", e.writeManifest())
	return nil
}

// start also starts the collector. Its result returns when both have ended.
func (p *publisher) start(ctx context.Context) (stop func()) {
	e := p.egress
	ctx, cancel := context.WithCancel(context.WithoutCancel(ctx))
	collecting, stopCollecting := context.WithCancel(ctx)
	closing := make(chan struct{})

	awaitCollector := component.GoAwaited(e.seat, "collect", func() error { e.collect(collecting); return nil })
	awaitPublisher := component.GoAwaited(e.seat, "publish", func() error { p.publish(ctx, closing); return nil })

	return func() {
		defer cancel()
		defer run.Timer(flushTime, e.seat.Crash, cancel).Stop()
		close(closing)
		awaitPublisher()
		stopCollecting()
		awaitCollector()
	}
}

// save is called with e.mu held.
func (e *egress) save() {
	e.state.Problem = component.JoinProblems(e.earlier, e.seat.Problem().Past)
	if st := e.packed(); e.Transport {
		e.seat.Save(savedState{Transport: &st})
	} else {
		e.seat.Save(st)
	}
}

// beginTerm lets this run write in place of those with lower terms.
func (e *egress) beginTerm(term int64) {
	e.change(func(st *egressState) { st.Term = term })
	e.Progress.Report(e.tag, component.Progress{Component: e.seat.Output.ID, Term: term})
}
