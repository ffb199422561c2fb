package component

import (
	"errors"
	"fmt"
	"maps"
	"strings"
	"sync"
	"time"
)

const (
	maxProblem = 500 // bytes of one cause: it may quote what a source sent
	// problemLogPeriod is the least time between two log lines about one part.
	problemLogPeriod = time.Minute
	// problemHold is the least time that a problem shows. Each change is a message to the room,
	// and a source may alternate between good and bad packets.
	problemHold = time.Second
)

// Connection is the part that Disconnected reports.
const Connection = "connection"

// DelayError wraps a problem that loses nothing. It shows while it lasts, but is no part of ProblemState.Past.
type DelayError struct{ Err error }

func (d DelayError) Error() string { return d.Err.Error() }
func (d DelayError) Unwrap() error { return d.Err }

// problem is that of one part.
type problem struct {
	cause   string
	isDelay bool
}

// Problems shows what is wrong with the parts of a component in its "problem"
// property. Any goroutine may use it.
type Problems struct {
	seat *Seat

	mu     sync.Mutex
	causes map[string]problem // by part
	since  map[string]time.Time
	logged map[string]time.Time
}

// NewProblems starts with no problem.
func NewProblems(s *Seat) *Problems {
	return &Problems{seat: s, causes: map[string]problem{}, since: map[string]time.Time{}, logged: map[string]time.Time{}}
}

// Report shows and logs the problem of a part; nil clears it. The first cause stays until it
// is cleared, so a caller may report each packet.
func (p *Problems) Report(part string, err error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if _, shown := p.causes[part]; shown == (err != nil) {
		return
	}
	switch {
	case err == nil && time.Since(p.since[part]) < problemHold:
		return
	case err == nil:
		delete(p.causes, part)
	default:
		_, isDelay := errors.AsType[DelayError](err)
		p.causes[part], p.since[part] = problem{cause(err), isDelay}, time.Now()
		if time.Since(p.logged[part]) >= problemLogPeriod {
			p.logged[part] = time.Now()
			p.seat.Log().Warn("component has a problem", "reason", p.causes[part].cause)
		}
	}
	p.show()
}

// Update is Report for a cause that changes: a new one replaces the one that shows.
func (p *Problems) Update(part string, err error) {
	p.dropOutdated(part, err)
	p.Report(part, err)
}

// dropOutdated removes the cause that shows, if err differs from it and it has shown for long enough.
func (p *Problems) dropOutdated(part string, err error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if shown, ok := p.causes[part]; ok && err != nil && shown.cause != cause(err) && time.Since(p.since[part]) >= problemHold {
		delete(p.causes, part)
	}
}

// ReportVideo shows why an output leaves out the video of an origin; nil clears that.
func (p *Problems) ReportVideo(origin string, err error) {
	if err != nil {
		err = fmt.Errorf("video of %s is left out: %w", origin, err)
	}
	p.Report(origin, err)
}

// Disconnected replaces all problems with one of the part Connection. It does not log.
func (p *Problems) Disconnected(err error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	clear(p.causes)
	p.causes[Connection] = problem{cause: cause(err)}
	p.show()
}

// Clear removes all problems, when the code that has reported them ends before its component.
func (p *Problems) Clear() {
	p.mu.Lock()
	defer p.mu.Unlock()
	if len(p.causes) > 0 {
		clear(p.causes)
		p.show()
	}
}

func (p *Problems) show() { p.seat.problem.setParts(p, maps.Clone(p.causes)) }

func cause(err error) string { return shorten(err.Error(), maxProblem) }

func shorten(text string, limit int) string {
	if len(text) > limit {
		text = text[:limit] + "…"
	}
	return strings.ToValidUTF8(text, "?")
}
