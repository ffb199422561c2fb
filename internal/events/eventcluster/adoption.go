package eventcluster

import (
	"context"
	"log/slog"
	"slices"
	"time"

	"github.com/fjord-media/fjord/internal/base/run"
	"github.com/fjord-media/fjord/internal/events/eventlog"
)

const (
	adoptionPeriod = run.CoarseStep
	// outboxWait lets the outbox of spanning rooms take over first, because it keeps the order
	// between nodes. It also lets a restarted node receive the outboxes of the others.
	outboxWait = 4 * time.Second
	// settlementWait lets the settlements of webhooks that have left the outbox arrive.
	settlementWait = time.Second
)

// Adoption sends the pending webhooks of runs that have ended.
type Adoption struct {
	*Copier
	// Send queues the webhook of a record. It must not block.
	Send func(eventlog.Record)
	// InOutbox returns the ids of the webhooks that some node's outbox has. nil: rooms do not span.
	InOutbox func() map[string]bool
}

// Run adopts until ctx ends.
func (a Adoption) Run(ctx context.Context) error {
	for run.Sleep(ctx, run.UntilAligned(adoptionPeriod)) {
		orphans := a.orphans()
		if len(orphans) == 0 {
			continue
		}
		var taken map[string]bool
		if a.InOutbox != nil {
			if !run.Sleep(ctx, outboxWait) {
				break
			}
			taken = a.InOutbox()
			if !run.Sleep(ctx, a.withMargin(settlementWait)) {
				break
			}
			still := a.orphans()
			orphans = slices.DeleteFunc(orphans, func(id eventlog.StreamID) bool { return !slices.Contains(still, id) })
		}
		a.adopt(orphans, taken)
	}
	return nil
}

// Resume adopts the streams of this node's earlier runs. It precedes the first new event, which
// keeps the order of a persistent room's webhooks.
func (a Adoption) Resume() {
	var local []eventlog.StreamID
	for _, s := range a.Log.Streams() {
		if s.Local {
			local = append(local, s.ID)
		}
	}
	a.adopt(local, nil)
}

func (a Adoption) adopt(streams []eventlog.StreamID, taken map[string]bool) {
	count := 0
	a.Log.Claim(streams, func(r eventlog.Record) {
		if !taken[r.ID] {
			_ = run.Item("event", r.ID, func() { a.Send(r) }) // after a panic, it stays pending for the next run
			count++
		}
	})
	if count > 0 {
		a.problems.Log(slog.LevelInfo, "adoption", "Sending the webhooks that a stopped or lost node had not delivered", "count", count)
	}
}

// orphans lists the streams whose webhooks this node has to send, and does not send yet.
func (a Adoption) orphans() (ids []eventlog.StreamID) {
	ring := a.ring()
	// A node that has not found the cluster yet would take every other node for lost.
	discovering := time.Since(a.began) < discoveryWait
	for _, s := range a.Log.Streams() {
		if (s.Local || !discovering) && a.ended(s) && slices.Index(holders(ring, s), a.Cluster.Self()) == 0 && a.Log.Unclaimed(s.ID) {
			ids = append(ids, s.ID)
		}
	}
	return ids
}
