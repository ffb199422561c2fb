package audit

import (
	"log/slog"
	"sync"
	"time"

	"golang.org/x/time/rate"

	"github.com/fjord-media/fjord/internal/base/run"
)

const (
	// Anyone can cause refusals, so only so many a second get a line. The next line counts the others.
	refusalRate, refusalBurst = 10, 100
	// countDelay is how long they wait for that line. The last of them then gets one, because a flood may have ended.
	countDelay = time.Second
)

// refusals limits the lines of requests that had no effect. Each of them gets a line, or is counted in one.
type refusals struct {
	logger *slog.Logger
	limit  *rate.Limiter

	mu        sync.Mutex
	unwritten int
	last      []slog.Attr // of the newest of those
	timer     *time.Timer // of the next flush, or nil
}

func newRefusals(logger *slog.Logger) *refusals {
	return &refusals{logger: logger, limit: rate.NewLimiter(refusalRate, refusalBurst)}
}

func (r *refusals) write(attrs []slog.Attr) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.unwritten++
	r.last = attrs
	if r.limit.Allow() {
		r.writeLast()
	} else if r.timer == nil {
		r.timer = run.Timer(countDelay, run.EndNode, r.flush)
	}
}

func (r *refusals) flush() {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.timer != nil {
		r.timer.Stop()
		r.timer = nil
	}
	if r.unwritten > 0 {
		r.writeLast()
	}
}

func (r *refusals) writeLast() {
	attrs := r.last
	if r.unwritten > 1 {
		attrs = append(attrs, slog.Int("omitted", r.unwritten-1))
	}
	r.unwritten, r.last = 0, nil
	writeLine(r.logger, attrs)
}
