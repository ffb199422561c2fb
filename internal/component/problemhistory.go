package component

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"
)

const (
	// LastingProblem is how long a problem must last before a backend is notified of it.
	LastingProblem = 30 * time.Second
	// minStandstill is the shortest standstill of the process that a result names. Buffers cover most of a shorter one.
	minStandstill = 3 * time.Second
	// maxPastProblems and maxJoinedProblems, in bytes, bound what is stored and replicated.
	maxPastProblems   = 16
	maxJoinedProblems = 2000
)

// ProblemState is what is wrong with a component, and what has been.
type ProblemState struct {
	Current string   // the property "problem"
	Lasting []string // the parts that have had a problem for LastingProblem, and still have one
	Past    string   // the latest cause of each part that has had a problem in this run
}

// problemHistory is guarded by problemProperty.mu.
type problemHistory struct {
	current  string
	since    map[string]time.Time // by the parts that have a problem
	past     map[string]string    // causes by part
	watchers chan struct{}        // closed at the next change; nil: there is none
}

func (h *problemHistory) update(current string, causes map[string]problem) {
	since := map[string]time.Time{}
	for _, part := range slices.Sorted(maps.Keys(causes)) {
		began, known := h.since[part]
		if !known {
			began = time.Now()
		}
		since[part] = began
		if c := causes[part]; !c.isDelay {
			h.remember(part, c.cause)
		}
	}
	h.current, h.since = current, since
	if h.watchers != nil {
		close(h.watchers)
		h.watchers = nil
	}
}

func (h *problemHistory) remember(part, cause string) {
	if h.past == nil {
		h.past = map[string]string{}
	}
	if h.past[part] == "" && len(h.past) >= maxPastProblems {
		part, cause = "", "the log has further problems"
	}
	h.past[part] = cause
}

// state also returns how long it takes until another problem is lasting, or 0.
func (h *problemHistory) state() (s ProblemState, next time.Duration) {
	s = ProblemState{Current: h.current, Past: JoinProblems(slices.Sorted(maps.Values(h.past))...)}
	for _, part := range slices.Sorted(maps.Keys(h.since)) {
		switch left := LastingProblem - time.Since(h.since[part]); {
		case left <= 0:
			s.Lasting = append(s.Lasting, part)
		case next == 0 || left < next:
			next = left
		}
	}
	return s, next
}

// Problem returns the component's problems.
func (s *Seat) Problem() ProblemState {
	s.problem.mu.Lock()
	defer s.problem.mu.Unlock()
	state, _ := s.problem.history.state()
	return state
}

// NoteLoss adds to ProblemState.Past that the output lacks something. It is for a cause that has
// already ended, and therefore does not belong in the property "problem".
func (s *Seat) NoteLoss(part string, err error) {
	s.problem.mu.Lock()
	defer s.problem.mu.Unlock()
	s.problem.history.remember(part, cause(err))
}

// NoteStandstill is NoteLoss for a time in which the process has not run. It ignores a short one.
func (s *Seat) NoteStandstill(from time.Time, lasted time.Duration) {
	if lasted < minStandstill {
		return
	}

	date := from.UTC().Format("2006-01-02T15:04:05.000Z")
	s.NoteLoss("standstill", fmt.Errorf("the node stood still for %.1f s from %s, so media may be missing", lasted.Seconds(), date))
}

// WatchProblem calls changed after each change of ProblemState.Current or Lasting, until the component ends.
func (s *Seat) WatchProblem(changed func(ProblemState)) {
	s.Go("problems", func(ctx context.Context) error {
		var last ProblemState
		for ctx.Err() == nil {
			state, next, updated := s.problem.watch()
			if state.Current != last.Current || !slices.Equal(state.Lasting, last.Lasting) {
				last = state
				changed(state)
			}
			var due <-chan time.Time
			if next > 0 {
				due = time.After(next)
			}
			select {
			case <-ctx.Done():
			case <-updated:
			case <-due:
			}
		}
		return nil
	})
}

func (p *problemProperty) watch() (_ ProblemState, next time.Duration, updated <-chan struct{}) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.history.watchers == nil {
		p.history.watchers = make(chan struct{})
	}
	state, next := p.history.state()
	return state, next, p.history.watchers
}

// JoinProblems makes one text of several, without repeated causes and of a bounded length.
func JoinProblems(texts ...string) string {
	var causes []string
	for cause := range strings.SplitSeq(strings.Join(texts, "; "), "; ") {
		if cause != "" && !slices.Contains(causes, cause) {
			causes = append(causes, cause)
		}
	}
	return shorten(strings.Join(causes, "; "), maxJoinedProblems)
}
