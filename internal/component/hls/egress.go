package hls

import (
	"cmp"
	"context"
	"crypto/rand"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"github.com/fjord-media/fjord/internal/base/run"
	"github.com/fjord-media/fjord/internal/component"
	"github.com/fjord-media/fjord/internal/component/storage/store"
)

// Each run of an egress writes its segments into a directory of its own (egresswrite.go). From there it brings
// them to the destination, and then the playlists (egresspublish.go). Only the run with the greatest claim writes
// there (egresstenure.go, egressfence.go), and it collects what others have left (egresscollect.go). The node's
// uploads store the rest and the final playlists, because they outlast the run (egressconclusion.go).

// flushTime is how long a run that ends may still publish. The video takes the rest of component.Grace.
const flushTime = 500 * time.Millisecond

// egress is one run of a component that has component.EgressOption.
type egress struct {
	Kind
	*catalog
	seat     *component.Seat
	options  component.Options
	problems *component.Problems
	wake     chan struct{} // there may be something to publish

	// guarded by catalog.mu
	ownFirst   int          // the number of this run's first segment
	growing    map[int]bool // the numbers of its segments that are not listed yet
	hasBegun   bool         // it has had a sample
	merged     bool         // it has collected another run, until the publisher has looked
	succeeded  bool         // see tenure.yielded
	collected  []int        // the numbers of collected segments, until the publisher has looked at them
	earlier    string       // state.Problem at the start of the run
	awaitUntil time.Time    // for the files of earlier runs
	active     bool         // a playlist is stored
	reportedAt time.Time
}

func isEgress(o component.Options) bool { return o.Text(component.EgressOption) != "" }

// ComposesForEgress reports whether a component is an egress that runs a composer.
func ComposesForEgress(o component.Options) bool { return isEgress(o) && !o.Is("audioOnly") }

func (k Kind) checkEgress(o component.Options) (map[string]any, error) {
	switch {
	case ComposesForEgress(o) && k.FFmpeg == "":
		return nil, component.ErrNoFFmpeg
	case k.lowOnSpace():
		return nil, component.ErrNoDiskSpace
	}
	if err := layoutOf(o).check(); err != nil {
		return nil, fmt.Errorf("%w: %w", component.ErrFilePath, err)
	}
	if err := store.HeadersOf(o["s3"]).Check(); err != nil {
		return nil, err
	}

	properties := map[string]any{
		component.SegmentsProperty: true, "subscribeMode": cmp.Or(o.Text("subscribeMode"), "auto"),
		// Fishjam's SDKs refuse a component of this type without these.
		"playable": false, "lowLatency": false, "persistent": false, "targetWindowDuration": nil, "s3": nil,
	}
	if l := layoutOf(o); l.Live != "" && !l.KeepExisting {
		properties[component.LiveProperty] = true
	}

	warning, err := k.Uploads.CheckBucket(o, "s3", "")
	if warning != "" {
		properties["problem"] = warning
	}
	return properties, err
}

func (k Kind) checkNewEgress(o component.Options) error {
	if err := k.Uploads.CheckNew("s3", o["s3"]); err != nil || !ComposesForEgress(o) {
		return err
	}
	if err := k.Probe.Faults().Encoder; err != nil {
		return fmt.Errorf("%w: %w", component.ErrNoFFmpeg, err)
	}
	return nil
}

// Overwrites is for component.Overwrites. An egress without credentials may have any bucket, because it can move.
func (k Kind) Overwrites(_ string, o, other component.Options) bool {
	mine, theirs := k.Uploads.Foreign(o["s3"]), k.Uploads.Foreign(other["s3"])
	bucketsDiffer := mine != nil && theirs != nil && mine.Bucket != theirs.Bucket
	return isEgress(o) && isEgress(other) && !bucketsDiffer && layoutOf(o).sharesKey(layoutOf(other))
}

func (k Kind) newEgress(s *component.Seat, o component.Options) *egress {
	return &egress{
		Kind: k, catalog: &catalog{runs: k.Streams.Runs, tag: o.Text(component.EgressOption)},
		seat: s, options: o, problems: component.NewProblems(s), wake: make(chan struct{}, 1), growing: map[int]bool{},
	}
}

// previous is the state of the previous run, and the layout that continues it.
func (e *egress) previous() (st egressState, l layout, found bool) {
	var saved savedState
	found, l = e.seat.Restore(&saved), layoutOf(e.options)
	switch {
	case saved.Folder != "":
		return saved.egressState, fragmentedLayoutOf(e.options), found
	case saved.Transport != nil && l.Transport:
		return *saved.Transport, l, found
	}
	return egressState{}, l, found
}

func (k Kind) runEgress(ctx context.Context, s *component.Seat, o component.Options) error {
	e := k.newEgress(s, o)

	// The segments begin with the room's first track, as a file does.
	previous, requested, _ := e.previous()
	hasBegun := previous.hasBegun()
	preparing, prepared := context.WithTimeout(ctx, component.MaxOverlap-time.Second/2)
	defer prepared()
	writer := &segmentWriter{egress: e, origin: time.Now().Add(-time.Duration(s.Now()))}
	splice := &splicer{audioOnly: o.Is("audioOnly"), duration: requested.duration(), ready: prepared}
	splice.template.Emit = writer.add
	awaitMux := goAwaited(s, "mux", func() error {
		if !hasBegun && !awaitTrack(ctx, s) {
			return nil
		}
		return k.muxEgress(ctx, s, o, e.problems, splice)
	})
	if s.Overlapping() && hasBegun {
		<-preparing.Done()
	}

	orderly, _ := s.TakeOver()
	if ctx.Err() != nil && s.Suspended() { // the state stays that of the previous run
		return nil
	}
	if err := e.open(orderly); err != nil {
		k.Progress.Report(o, component.Progress{Component: s.ID(), Stage: component.Ended, Err: err})
		return err
	}
	writer.open(splice)
	e.report(true)

	awaitDisk := goAwaited(s, "disk", func() error { return writer.disk.run(ctx) })
	publisher := e.newPublisher()
	stopPublishing := publisher.start(ctx)
	s.WatchProblem(func(component.ProblemState) { e.report(true) })

	awaitMux()
	err := splice.drain()
	writer.disk.close()
	awaitDisk()
	stopPublishing()

	if s.Suspended() {
		e.leave()
	} else {
		publisher.finish(cmp.Or(err, component.Failure(ctx)))
	}
	return err
}

func awaitTrack(ctx context.Context, s *component.Seat) bool {
	for {
		tracks, changed := s.Tracks()
		if len(tracks) > 0 {
			return true
		}
		select {
		case <-ctx.Done():
			return false
		case <-changed:
		}
	}
}

// open begins the run's directory, and continues the playlists of the previous run.
func (e *egress) open(orderly bool) (err error) {
	s, target := e.seat, e.Uploads.Foreign(e.options["s3"])
	e.local = target == nil && e.Uploads.Environment() == nil
	parent, name := filepath.Join(e.Resources, TemporaryFolder, s.Room()), s.ID()+"."+rand.Text()[:8]
	e.upload, err = e.Uploads.Begin(filepath.Join(parent, name), store.Entry{
		Room: s.Room(), Component: s.ID(), Kind: store.KindSegments, Target: target, Local: e.local, Headers: store.HeadersOf(e.options["s3"]),
		Webhook: receipt{Egress: e.tag, OnlyFiles: true}.text(),
	})
	if err != nil {
		return fmt.Errorf("folder of the segments: %w", err)
	}

	previous, requested, found := e.previous()
	e.layout = requested
	e.restore(previous)
	e.earlier, e.awaitUntil = e.state.Problem, time.Now().Add(awaitTime)
	e.state.Claim = newClaim(max(previous.Claim, e.runs.standing(context.Background(), e.tag, false).Claim))

	crashed := found && !orderly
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

	awaitCollector := goAwaited(e.seat, "collect", func() error { e.collect(collecting); return nil })
	awaitPublisher := goAwaited(e.seat, "publish", func() error { p.publish(ctx, closing); return nil })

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

// claim lets this run write in place of those with lower claims.
func (e *egress) claim(claim int64) {
	e.change(func(st *egressState) { st.Claim = claim })
	e.Progress.Report(e.options, component.Progress{Component: e.seat.ID(), Claim: claim})
}

func (e *egress) setSucceeded(succeeded bool) {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.succeeded = succeeded
}

func (e *egress) takeMerged() (merged bool) {
	e.mu.Lock()
	defer e.mu.Unlock()
	merged, e.merged = e.merged, false
	return merged
}

func (e *egress) signal() {
	select {
	case e.wake <- struct{}{}:
	default:
	}
}
