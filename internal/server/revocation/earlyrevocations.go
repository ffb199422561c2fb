package revocation

import (
	"context"
	"log/slog"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/fjord-media/fjord/internal/base/run"
	"github.com/fjord-media/fjord/internal/rules/admit"
	"github.com/fjord-media/fjord/internal/state/statestore"
)

// The groups of the table statestore.Clock that an earlyRevocations has. A name is a concealed key of
// admit.Deletions, and its value the time of day of the request.
const (
	earlyRemovals     = "removals"
	earlyRestrictions = "restrictions"
)

// earlyRevocations repeats the revocations of a clock that was behind, when it is corrected. Their
// times were too early to cover all tokens. They cannot get a later time at once, because a clock that
// has gone back may be the corrected one.
type earlyRevocations struct {
	state *statestore.Store
	log   *slog.Logger

	mu sync.Mutex
	// kept mirrors the table, by group and key.
	kept map[[2]string]int64
	// noted wakes run. One value is enough, because run then settles all that is kept.
	noted chan struct{}
}

// restore also applies a correction that has happened during the stop, before any client connects.
func (r *earlyRevocations) restore(d *admit.Deletions) error {
	r.kept, r.noted = map[[2]string]int64{}, make(chan struct{}, 1)
	for _, group := range []string{earlyRemovals, earlyRestrictions} {
		err := r.state.Group(statestore.Clock, group, func(record statestore.Record) (err error) {
			r.kept[[2]string{group, record.Name}], err = strconv.ParseInt(string(record.Value), 10, 64)
			return err
		})
		if err != nil {
			return err
		}
	}
	r.settle(d) // other nodes copy the result when they connect
	return nil
}

// note takes a revocation of this moment.
func (r *earlyRevocations) note(group, key string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if len(r.kept) == 0 {
		r.state.TakeCorrection() // one from before the first revocation does not concern it
	}
	if !r.state.ClockBehind() {
		return
	}
	select {
	case r.noted <- struct{}{}:
	default:
	}
	key, now := admit.ConcealKey(key), time.Now().UnixMilli()
	if len(r.kept) < admit.MaxRevocations {
		r.kept[[2]string{group, key}] = now
		r.state.Put(statestore.Clock, group, key, strconv.AppendInt(nil, now, 10))
	}
}

// settle returns the functions that send the repeated revocations to the other nodes.
func (r *earlyRevocations) settle(d *admit.Deletions) (sends []func(context.Context)) {
	r.mu.Lock()
	defer r.mu.Unlock()
	behind := r.state.ClockBehind() // first, so that a correction between the two calls is not missed
	step := r.state.TakeCorrection()
	if behind && step == 0 || len(r.kept) == 0 {
		return nil
	}
	for name, at := range r.kept {
		group, key := name[0], name[1]
		until := min(at+step.Milliseconds(), time.Now().UnixMilli())
		id, subject, _ := strings.Cut(key, "\n")
		switch {
		case step == 0: // the clock has stayed, so it was right
		case group == earlyRemovals:
			d.Add(key, until)
			sends = append(sends, func(ctx context.Context) { d.Sync(ctx, key) })
		default:
			if send := d.Decide(admit.Decided{Room: id, Subject: subject, Summary: d.Summary(id, subject).Delayed(at, until)}); send != nil {
				sends = append(sends, send)
			}
		}
		r.state.Delete(statestore.Clock, group, key)
	}
	if step != 0 {
		r.log.Warn("The clock was behind, so the deletions and restrictions of that time now also revoke later join tokens", "count", len(r.kept), "by", step.Truncate(time.Second))
	}
	clear(r.kept)
	return sends
}

// run applies a correction that happens while the node runs. No event reports a step of the clock, so it
// polls, but only while a revocation is kept.
func (r *earlyRevocations) run(ctx context.Context, d *admit.Deletions) error {
	for r.state != nil {
		var poll <-chan time.Time
		r.mu.Lock()
		kept := len(r.kept)
		r.mu.Unlock()
		if kept > 0 {
			poll = time.After(run.UntilAligned(time.Second))
		}
		select {
		case <-ctx.Done():
			return nil
		case <-r.noted:
			continue
		case <-poll:
		}
		for _, send := range r.settle(d) {
			_ = run.Item("revocation", "", func() { send(ctx) })
		}
	}
	return nil
}
