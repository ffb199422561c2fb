package loadtest

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"time"
)

// MeetingStep is what was measured of a Meeting of one size.
type MeetingStep struct {
	Step
	Join Join `json:"join"`
}

// RunMeeting measures a Meeting at each size of l.People; of the other fields, it reads Relay, Feedback,
// the loss, Settle and Window. It goes on after a step that is overloaded, because bytes and memory still count there.
func RunMeeting(ctx context.Context, s Server, l Load, done func(MeetingStep)) (steps []MeetingStep, err error) {
	sizes := slices.Sorted(slices.Values(l.People))
	if len(sizes) == 0 || sizes[0] < 2 {
		return nil, errors.New("a meeting needs at least two participants")
	}
	m := NewMeeting(ctx, s, MeetingOptions{Relay: l.Relay})
	defer m.End()
	m.test.load.Feedback, m.test.load.Loss, m.test.load.LossyOneIn = l.Feedback, l.Loss, l.LossyOneIn
	for _, people := range sizes {
		if err := m.Grow(ctx, people); err != nil {
			return steps, err
		}
		step, err := m.measure(ctx, l.Settle, l.Window)
		if err != nil {
			return steps, err
		}
		steps = append(steps, step)
		done(step)
		if step.CutOff > 0 {
			return steps, errors.New(step.cutOffText())
		}
	}
	return steps, nil
}

func (m *Meeting) measure(ctx context.Context, settle, window time.Duration) (s MeetingStep, err error) {
	t, all := m.test, m.participants()
	var viewers []*viewer
	for _, p := range all {
		viewers = append(viewers, p.viewer)
	}
	t.load.Rooms, t.people, t.viewers = 1, len(all), [][]*viewer{viewers}
	if err := pause(ctx, settle); err != nil {
		return s, err
	}
	before := t.snapshot(ctx)
	if err := pause(ctx, window); err != nil {
		return s, err
	}
	s.Step = t.between(before, t.snapshot(ctx), false)
	s.FirstFrame = Delays{} // cameras pause during joins
	if s.CutOff > 0 {       // a join may be impossible, and its error would hide the loss
		return s, nil
	}

	var leave func()
	if s.Join, leave, err = m.Visit(ctx); err != nil {
		return s, err
	}
	leave()

	// Speakers on a busy machine stutter, and the events about their voice activity are not a join's cost.
	m.setPaused(true)
	if err := pause(ctx, rosterWait); err != nil {
		return s, err
	}
	quiet, leave, err := m.Visit(ctx)
	if err == nil {
		s.Join.Others = quiet.Others
		leave()
	}
	return s, err
}

// MeetingTable writes a row for each step.
type MeetingTable struct {
	Out   io.Writer
	begun bool
}

// Show writes a step.
func (t *MeetingTable) Show(s MeetingStep) {
	const format = "%7v%11v%8v%14v%11v%19v%13v%21v%s\n"
	if !t.begun {
		t.begun = true
		_, _ = fmt.Fprintf(t.Out, format, "people", "packets/s", "lost %", "server cores", "server MB", "join kB up / down", "first audio", "bytes to each other", "")
	}
	cores, memory, note := "-", "-", ""
	if c := s.Server; c != nil {
		cores, memory = fmt.Sprintf("%.3f", c.Cores), fmt.Sprintf("%.0f", max(0, c.Memory*float64(s.People)/1e6))
	}
	if s.CutOff > 0 {
		note = "  cut off"
	} else if s.Overloaded {
		note = "  overloaded"
	}
	j := s.Join
	_, _ = fmt.Fprintf(t.Out, format, s.People, int(s.Packets), fmt.Sprintf("%.2f", 100*s.Lost), cores, memory,
		fmt.Sprintf("%.1f / %.1f", float64(j.Sent)/1000, float64(j.Received)/1000), fmt.Sprintf("%.0f ms", j.FirstAudioMs), int(j.Others), note)
}
