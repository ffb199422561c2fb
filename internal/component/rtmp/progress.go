package rtmp

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/fjord-media/fjord/internal/component"
)

// outagePart is the part of component.Problems that shows why a destination is not live.
func outagePart(destination int) string { return fmt.Sprint("destination ", destination) }

// changed follows each change of a destination's status, and of the component's problem.
func (st *stream) changed() {
	st.mu.Lock()
	defer st.mu.Unlock()
	if st.ended {
		return
	}
	live := false
	for i, d := range st.destinations {
		s := d.status()
		var slow error
		if s.live {
			live, slow, s.fault = true, s.fault, nil
		}
		st.problems.Update(outagePart(i), s.fault)
		st.problems.Update(fmt.Sprint("bitrate ", i), slow)
	}
	st.seat.Set("live", live)
	st.state.WasLive = st.state.WasLive || live
	p := st.progress()
	st.seat.Save(st.state)
	st.Progress.Report(st.options, p)
}

// progress also updates the state. Nothing counts as lasting before the stream has been live, because
// awaitFirst ends it at the same time. st.mu is held.
func (st *stream) progress() component.Progress {
	problem, now := st.seat.Problem(), time.Now()
	p := component.Progress{Component: st.seat.ID(), Stage: component.Active, Problem: problem.Current}
	if !st.state.WasLive {
		p.Stage, problem.Lasting = component.Starting, nil
	}
	p.Lasting = len(problem.Lasting)
	p.Destinations = make([]component.Destination, len(st.destinations))
	copy(p.Destinations, st.state.Destinations)
	for i, d := range st.destinations {
		s, known := d.status(), &p.Destinations[i]
		if slices.Contains(problem.Lasting, outagePart(i)) {
			p.Lasting-- // Failed reports it, and only once for all runs
			known.Failed = cmp.Or(known.Failed, now.Add(-component.LastingProblem).UnixNano())
		}
		if s.live {
			known.Began, known.Failed = cmp.Or(known.Began, now.UnixNano()), 0
		}
		known.Live, p.Faults = s.live, append(p.Faults, s.fault)
	}
	st.state.Destinations, st.state.Problem = p.Destinations, component.JoinProblems(st.earlier, problem.Past)
	return p
}

func (st *stream) end(ctx context.Context, failure error) {
	st.mu.Lock()
	defer st.mu.Unlock()
	st.ended = true
	if st.seat.Suspended() {
		return
	}
	p := st.progress()
	p.Stage, p.Err, p.Problem = component.Ended, cmp.Or(failure, component.Failure(ctx)), st.state.Problem
	if p.Err != nil {
		for i, d := range p.Destinations {
			p.Destinations[i].Failed = cmp.Or(d.Failed, time.Now().UnixNano())
		}
	}
	p.NoMedia = p.Err == nil && !st.state.WasLive
	st.Progress.Report(st.options, p)
}
