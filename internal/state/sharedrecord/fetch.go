package sharedrecord

import (
	"context"
	"encoding/json"
	"time"

	"github.com/fjord-media/fjord/internal/base/run"
	"github.com/fjord-media/fjord/internal/state/nodes"
)

// fewRecords have checksums that are no longer than the digests.
const fewRecords = buckets / 2

// Fetch returns the selected records of all nodes that respond, by id. It names the others that may still run.
func (s *Set[T]) Fetch(ctx context.Context, wanted Selection) (values []T, silent []string) {
	silent = s.Refresh(ctx, wanted)
	return s.Local(wanted), silent
}

// Refresh is Fetch for a caller that needs no list.
func (s *Set[T]) Refresh(ctx context.Context, wanted Selection) (silent []string) {
	return nodes.Unreachable(nodes.WithoutDown(s.Gather(ctx, wanted)))
}

// Gather is Refresh for a response that claims to be complete, see nodes.Lacking.
func (s *Set[T]) Gather(ctx context.Context, wanted Selection) []nodes.Missing {
	var (
		replies []nodes.Reply
		proceed func(nodes.Reply) error
	)
	if _, records := s.summary(wanted); records <= fewRecords {
		first := page{wanted: wanted, limit: pageSize}
		replies = nodes.Replies(ctx, s.options.Nodes, s.Request(), s.query(first))
		proceed = func(r nodes.Reply) error { return s.fetchRest(ctx, r.Node, first, r.Body) }
	} else {
		args, _ := json.Marshal(wanted) // it has only strings
		began := time.Now()
		replies = nodes.Replies(ctx, s.options.Nodes, s.digestsRequest(), args)
		took := time.Since(began)
		proceed = func(r nodes.Reply) error { return s.fetchDiffering(ctx, r.Node, wanted, r.Body, took) }
	}

	var g run.Parallel
	for i, reply := range replies {
		if reply.Err == nil {
			g.Go(func() error {
				replies[i].Err = proceed(reply)
				return nil
			})
		}
	}
	_ = g.Wait() // the errors are in the replies
	return nodes.Lacking(s.options.Nodes, replies, "the node has no such records")
}

// copyFrom is a nodes.Copy.
func (s *Set[T]) copyFrom(ctx context.Context, other nodes.Run) (err error) {
	copied := func() {}
	if s.options.BeforeCopy != nil {
		copied, err = s.options.BeforeCopy(ctx, other.Node)
	}
	if err != nil {
		return err
	}

	began := time.Now()
	theirs, err := s.options.Nodes.Ask(ctx, other.Node, s.digestsRequest(), []byte("{}"))
	if err == nil {
		err = s.fetchDiffering(ctx, other.Node, Selection{}, theirs, time.Since(began))
	}
	if err != nil {
		return err
	}

	copied()
	s.acknowledgeAll(ctx)
	return nil
}

// Behind reports whether a node that responds may have changes which this one has yet to copy.
func (s *Set[T]) Behind(others []nodes.Run) bool {
	r := s.options.Registry
	return r != nil && r.CatchUp.Behind(others, s.Request())
}

// Copied reports whether another node has given this run the whole set.
func (s *Set[T]) Copied() bool {
	r := s.options.Registry
	return r != nil && r.CatchUp.Copied(s.Request())
}
