package sharedrecord

import (
	"context"
	"slices"
	"time"

	"github.com/fjord-media/fjord/internal/base/run"
	"github.com/fjord-media/fjord/internal/state/nodes"
)

const (
	// memberPeriod is how soon a node notices another one, and retries one that has not responded.
	memberPeriod = time.Second
	// exchangePeriod bounds how long a node lacks a change whose request was lost.
	exchangePeriod = time.Minute
	fetchLimit     = 10 * time.Second
)

// Run keeps this node's copy complete until ctx is done, for readers that cannot wait for a Fetch. It
// fetches all records at its start, when a node joins or returns, and once a minute. It also expires them.
func (s *Set[T]) Run(ctx context.Context) error {
	var fetchedFrom []nodes.Run
	var fetchedAt time.Time
	for {
		others := s.options.Nodes.Others()
		joined := slices.ContainsFunc(others, func(r nodes.Run) bool { return !slices.Contains(fetchedFrom, r) })
		if joined || time.Since(fetchedAt) >= exchangePeriod {
			s.Expire(time.Now())
			limited, cancel := context.WithTimeout(ctx, fetchLimit)
			_, silent := s.Fetch(limited, Selection{})
			cancel()
			others = slices.DeleteFunc(others, func(r nodes.Run) bool { return slices.Contains(silent, r.Node) })
			fetchedAt = time.Now()
		}
		fetchedFrom = others
		select {
		case <-ctx.Done():
			return nil
		case <-time.After(run.UntilAligned(memberPeriod)):
		}
	}
}
