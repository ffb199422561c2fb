// Package history keeps the last half hour of a node's numbers, for graphs: a
// value of each series every ten seconds. It knows nothing of what they mean.
package history

import (
	"context"
	"math"
	"sync"
	"time"
)

const (
	// Step is the time between two values of a series.
	Step = 10 * time.Second
	// Length is how many values a series has at most.
	Length  = 180
	seconds = int64(Step / time.Second)
	// maxMarks bounds what is kept of a node that is drained again and again.
	maxMarks = 50
)

// History is a ring of rows. Rows are at whole multiples of Step in wall clock time, so
// that the graphs of several nodes line up.
type History struct {
	names []string

	mu     sync.Mutex
	rows   [Length][]float64 // by number of the row modulo Length; unknown: NaN
	newest int64             // number of the newest row: its time through Step
	count  int64             // how many rows there are
	marks  []Mark            // in the order they came
}

// Mark is something that happened to the node.
type Mark struct {
	At   time.Time `json:"at"`
	What string    `json:"what"`
}

// Report is what a node tells of its history.
type Report struct {
	Node   string                `json:"node"`   // "" when it is not distributed
	Start  time.Time             `json:"start"`  // of the first value of each series
	Series map[string][]*float64 `json:"series"` // a value each Step, all equally many; null: unknown
	Marks  []Mark                `json:"marks"`
}

// New makes an empty history of the named series.
func New(names ...string) *History {
	h := &History{names: names, newest: time.Now().Unix() / seconds}
	for i := range h.rows {
		h.rows[i] = make([]float64, len(names))
	}
	return h
}

// Record notes the values of a moment; those that are missing are unknown. Rows that
// were left out are unknown, too. After the clock was set back, what lay ahead of it is
// forgotten.
func (h *History) Record(at time.Time, values map[string]float64) {
	h.mu.Lock()
	defer h.mu.Unlock()
	number := at.Add(Step/2).Unix() / seconds // the nearest
	switch ahead := number - h.newest; {
	case h.count == 0 || ahead >= Length:
		h.count = 1
	case ahead > 0:
		for n := h.newest + 1; n < number; n++ {
			h.set(n, nil)
		}
		h.count = min(h.count+ahead, Length)
	default:
		h.count = max(h.count+ahead, 1)
	}
	h.newest = number
	h.set(number, values)
}

// set fills a row. Call with mu held.
func (h *History) set(number int64, values map[string]float64) {
	row := h.rows[number%Length]
	for i, name := range h.names {
		row[i] = math.NaN()
		if v, ok := values[name]; ok {
			row[i] = v
		}
	}
}

// Mark notes what happened now.
func (h *History) Mark(what string) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if len(h.marks) == maxMarks {
		h.marks = append(h.marks[:0], h.marks[1:]...)
	}
	h.marks = append(h.marks, Mark{At: time.Now().UTC().Truncate(time.Millisecond), What: what})
}

// After reports what came after a time, and at most the last half hour.
func (h *History) After(t time.Time) Report {
	h.mu.Lock()
	defer h.mu.Unlock()
	first := min(max(h.newest-h.count, t.Unix()/seconds), h.newest) + 1
	r := Report{Start: timeOf(first), Series: make(map[string][]*float64, len(h.names)), Marks: []Mark{}}
	for i, name := range h.names {
		list := make([]*float64, 0, h.newest-first+1)
		for n := first; n <= h.newest; n++ {
			list = append(list, known(h.rows[n%Length][i]))
		}
		r.Series[name] = list
	}
	oldest := time.Now().Add(-Length * Step)
	for _, m := range h.marks {
		if m.At.After(t) && m.At.After(oldest) {
			r.Marks = append(r.Marks, m)
		}
	}
	return r
}

func timeOf(number int64) time.Time {
	return time.Unix(number*seconds, 0).UTC()
}

func known(v float64) *float64 {
	if math.IsNaN(v) || math.IsInf(v, 0) {
		return nil // JSON has no such numbers
	}
	return &v
}

// Run records what sample gives, once each Step, until the context is done.
func (h *History) Run(ctx context.Context, sample func(now time.Time) map[string]float64) error {
	for {
		now := time.Now()
		timer := time.NewTimer(now.Truncate(Step).Add(Step).Sub(now))
		select {
		case <-ctx.Done():
			timer.Stop()
			return nil
		case at := <-timer.C:
			h.Record(at, sample(at))
		}
	}
}
