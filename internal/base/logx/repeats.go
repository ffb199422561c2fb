package logx

import (
	"context"
	"log/slog"
	"sync"
	"time"
)

const (
	// repeatRest is the least time between two lines about one cause.
	repeatRest = time.Hour
	// maxCauses bounds what is remembered: causes can be made up by strangers. What is
	// too much shares one line.
	maxCauses = 64
)

// Repeats writes one line for each cause of trouble. When the cause lasts, or comes
// again and again, one line an hour at most says how often.
type Repeats struct {
	log *slog.Logger

	mu     sync.Mutex
	causes map[string]*repeat
}

// repeat is what became of one cause.
type repeat struct {
	written time.Time // the last line
	hidden  int       // how often it came since
}

// NewRepeats makes one that has written nothing yet.
func NewRepeats(log *slog.Logger) *Repeats {
	return &Repeats{log: log, causes: map[string]*repeat{}}
}

// Log writes the line unless one about the same cause was written within the hour. It
// says whether it did.
func (r *Repeats) Log(level slog.Level, cause, message string, args ...any) (written bool) {
	hidden, written := r.due(cut(cause, maxValue), time.Now())
	if hidden > 0 {
		args = append(args, "repeated", hidden)
	}
	if written {
		r.log.Log(context.Background(), level, message, args...)
	}
	return written
}

// due says whether it is time for a line, and how many were left out since the last.
func (r *Repeats) due(cause string, now time.Time) (hidden int, due bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	c := r.causes[cause]
	if c == nil && len(r.causes) >= maxCauses {
		r.tidy(now)
	}
	if c == nil && len(r.causes) >= maxCauses {
		cause = ""
		c = r.causes[cause]
	}
	if c == nil {
		r.causes[cause] = &repeat{written: now}
		return 0, true
	}
	if now.Sub(c.written) < repeatRest {
		c.hidden++
		return 0, false
	}
	hidden = c.hidden
	c.written, c.hidden = now, 0
	return hidden, true
}

// tidy forgets causes that have not come for an hour.
func (r *Repeats) tidy(now time.Time) {
	for cause, c := range r.causes {
		if now.Sub(c.written) >= repeatRest {
			delete(r.causes, cause)
		}
	}
}
