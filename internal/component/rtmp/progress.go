package rtmp

import (
	"cmp"
	"context"
	"errors"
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
	live, accepted := false, false
	for i, d := range st.destinations {
		s := d.status()
		live, accepted = live || s.live, accepted || s.accepted
		var slow error
		if s.healthy() {
			slow, s.fault = s.fault, nil
		}
		st.problems.Update(outagePart(i), s.fault)
		st.problems.Update(fmt.Sprint("bitrate ", i), slow)
	}
	st.seat.Set("live", live)
	st.state.Unconfirmed = !accepted && (st.state.Unconfirmed || live && !st.state.WasLive)
	st.state.WasLive = st.state.WasLive || live
	p := st.progress()
	st.seat.Save(st.state)
	st.Progress.Report(st.egress, p)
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
			p.Lasting--  // Failed reports it, and only once for all runs
			if !s.live { // a live connection may still end the outage
				known.Failed = cmp.Or(known.Failed, now.Add(-component.LastingProblem).UnixNano())
			}
		}
		if s.live {
			known.Began = cmp.Or(known.Began, now.UnixNano())
		}
		if s.healthy() {
			known.Failed = 0
		}
		known.Live, p.Faults = s.healthy(), append(p.Faults, s.fault)
	}
	st.state.Destinations, st.state.Problem = p.Destinations, component.JoinProblems(st.earlier, problem.Past)
	return p
}

// refused reports whether the stream was live only on connections that servers closed before acceptTime. st.mu is held.
func (st *stream) refused() bool {
	unstable := false
	for _, d := range st.destinations {
		s := d.status()
		if s.healthy() {
			return false
		}
		unstable = unstable || s.unstable
	}
	return unstable && st.state.Unconfirmed
}

// awaitsAcceptance reports whether a stream that counts as refused has a connection that may still last.
func (st *stream) awaitsAcceptance() bool {
	st.mu.Lock()
	defer st.mu.Unlock()
	return st.refused() && slices.ContainsFunc(st.destinations, func(d *destination) bool { return d.status().live })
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
	for i, d := range st.destinations {
		if d.status().accepted && p.Destinations[i].Failed == 0 { // it has recovered, although not for stableTime yet
			p.Destinations[i].Live, p.Faults[i] = true, nil
		}
	}
	refused := st.refused()
	if p.Err == nil && refused {
		p.Err = errors.New(component.JoinProblems("no destination has accepted the stream", p.Problem))
	}
	if p.Err != nil {
		for i, d := range p.Destinations {
			if refused { // no viewer has received anything, so the duration is 0
				d.Failed = d.Began
			}
			p.Destinations[i].Failed = cmp.Or(d.Failed, time.Now().UnixNano())
		}
	}
	p.NoMedia = p.Err == nil && !st.state.WasLive
	st.Progress.Report(st.egress, p)
}
