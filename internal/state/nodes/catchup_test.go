package nodes

import (
	"context"
	"errors"
	"log/slog"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

// side is one node of a cluster of two.
type side struct {
	Cluster
	CatchUp
	name     string
	other    *side
	deaf     atomic.Bool // it takes the other node for silent
	creation atomic.Uint32
	failures atomic.Int32 // of the next copies
	copies   atomic.Int32
	log      strings.Builder
}

func (s *side) Self() Run { return Run{s.name, s.creation.Load()} }

func (s *side) Others() []Run {
	if s.deaf.Load() {
		return nil
	}
	return []Run{s.other.Self()}
}

func (s *side) Silent() []string {
	if s.deaf.Load() {
		return []string{s.other.name}
	}
	return nil
}

func (s *side) Ask(ctx context.Context, _, _ string, args []byte) ([]byte, error) {
	return s.other.Serve(ctx, args)
}

func TestCatchUp(t *testing.T) {
	for name, c := range map[string]struct {
		event  func(a, b *side)
		copies [2]int32
		warns  bool
	}{
		"nothing happens":    {event: func(a, _ *side) { a.Sent("kind", []Reply{{Node: "b"}}) }},
		"an earlier release": {event: func(a, _ *side) { a.Sent("kind", []Reply{{Node: "b", Err: ErrUnsupported}}) }},
		"a restart":          {event: func(_, b *side) { b.creation.Add(1) }, copies: [2]int32{1, 0}},
		"a new connection":   {event: func(a, _ *side) { a.Connected("b") }, copies: [2]int32{1, 0}},
		"a lost change":      {event: func(a, _ *side) { a.Sent("kind", []Reply{{Node: "b", Err: context.DeadlineExceeded}}) }, copies: [2]int32{0, 1}},
		"failing copies": {copies: [2]int32{13, 0}, warns: true, event: func(a, _ *side) {
			a.failures.Store(12)
			a.Repeat("kind")
		}},
		"a one-sided absence": {copies: [2]int32{1, 1}, event: func(a, _ *side) {
			a.deaf.Store(true)
			a.Sent("kind", nil)
			time.Sleep(time.Minute)
			a.deaf.Store(false)
		}},
		"an absence between two polls": {copies: [2]int32{0, 1}, event: func(a, _ *side) {
			a.deaf.Store(true)
			a.Sent("kind", nil)
			a.deaf.Store(false)
		}},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				a, b := &side{name: "a"}, &side{name: "b"}
				a.other, b.other = b, a
				for _, s := range []*side{a, b} {
					s.Register("kind", func(context.Context, Run) error {
						s.copies.Add(1)
						if s.failures.Add(-1) >= 0 {
							return errors.New("too slow")
						}
						return nil
					})
					go func() { _ = s.Run(t.Context(), s, slog.New(slog.NewTextHandler(&s.log, nil))) }()
				}
				synctest.Wait()
				if a.copies.Swap(0) != 1 || b.copies.Swap(0) != 1 {
					t.Fatal("the nodes have not copied once at their start")
				}
				c.event(a, b)
				time.Sleep(time.Hour)
				synctest.Wait()
				if got := [2]int32{a.copies.Load(), b.copies.Load()}; got != c.copies {
					t.Errorf("%v copies, want %v", got, c.copies)
				}
				if log := a.log.String(); (strings.Count(log, "too slow") == 1) != c.warns {
					t.Errorf("the log is %q", log)
				}
			})
		})
	}
}
