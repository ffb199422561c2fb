package server

import (
	"context"
	"log/slog"
	"sync/atomic"
	"time"

	"github.com/fjord-media/fjord/internal/base/run"
)

// progressPeriod is longer than an ordinary start, which therefore logs no progress.
const progressPeriod = 5 * time.Second

// startProgress logs what a long start is doing. A start has no deadline, because its work grows with the
// state file.
type startProgress struct {
	step  atomic.Pointer[string]
	group *run.Group
}

func logStartProgress(ctx context.Context, log *slog.Logger, first string) *startProgress {
	p, began := &startProgress{group: run.NewGroup(ctx, "start", log)}, time.Now()
	p.begin(first)
	p.group.GoOwned("progress", nil, func(ctx context.Context) error {
		tick := time.NewTicker(progressPeriod)
		defer tick.Stop()
		for {
			select {
			case <-ctx.Done():
				return nil
			case <-tick.C:
				log.Info("Still starting", "step", *p.step.Load(), "elapsed", time.Since(began).Round(time.Second))
			}
		}
	})
	return p
}

func (p *startProgress) begin(step string) { p.step.Store(&step) }

func (p *startProgress) end() { p.group.Stop() }
