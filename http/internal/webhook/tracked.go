package webhook

import (
	"context"
	"time"

	"github.com/fjord-media/fjord/internal/base/run"
	"github.com/fjord-media/fjord/internal/events/eventlog"
	"github.com/fjord-media/fjord/internal/events/notification"
	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/state/nodes"
)

const (
	// maxTracked bounds the memory of the webhooks of Sender.Send, which the outbox holds too.
	maxTracked = 16 << 20
	overhead   = 512 // bytes that such a webhook takes beside its body
)

// tracked is a webhook whose caller waits for its delivery. This node's log may lack its record.
type tracked struct {
	room.Webhook
	withdrawn <-chan struct{}
	report    func(room.WebhookState)
	reported  room.WebhookState
}

func (t *tracked) size() int { return len(t.Body) + overhead }

func positionOf(hook room.Webhook) eventlog.Position {
	return eventlog.Position{Stream: eventlog.StreamID(hook.Source.Stream), Seq: hook.Source.Seq}
}

func originRun(hook room.Webhook) nodes.Run {
	return nodes.Run{Node: hook.Source.Node, Creation: hook.Source.Creation}
}

// track queues a webhook. Beyond maxTracked it queues only its record, if the log has that.
func (d *dispatcher) track(t *tracked) (queued, isTracked bool) {
	ordered, b := eventlog.IsVerbatim(t.Body), notification.BoundaryOfBody(t.Body)
	d.mu.Lock()
	defer d.mu.Unlock()
	d.clock = max(d.clock+1, time.Now().UnixMicro())
	s := eventlog.Stamp{Position: positionOf(t.Webhook), Time: d.clock}
	if l := d.queues.lives[t.Room]; l != nil {
		s.Time = max(s.Time, l.latest+1)
	}
	logged, limit := d.Log.Pending(s.Position), maxTracked
	if !logged { // there must be space for the outboxes of lost nodes
		limit *= 4
	}
	isTracked = d.trackedBytes+t.size() <= limit
	if isTracked {
		d.tracked[s] = t
		d.trackedBytes += t.size()
	}
	if isTracked || logged {
		key := queueKey{t.Room, ordered}
		url, _ := d.resolve(key, t.URL)
		q := d.queues.openRoom(url, key)
		d.add(q, t.Subject, s)
		d.cross(q.life, b, s.Time)
	}
	d.reportSoon()
	return isTracked || logged, isTracked
}

// report queues a state for the caller of Send, who gets it at the next callReports.
func (d *dispatcher) report(s eventlog.Stamp, state room.WebhookState) {
	if t := d.tracked[s]; t != nil && t.reported < state {
		t.reported = state
		d.reports = append(d.reports, func() { t.report(state) })
	}
}

// reportSoon is for methods whose caller may hold the lock that the reports take.
func (d *dispatcher) reportSoon() {
	if len(d.reports) > 0 {
		d.group.Go("reports", func(context.Context) error {
			d.callReports()
			return nil
		})
	}
}

func (d *dispatcher) callReports() {
	d.mu.Lock()
	reports := d.reports
	d.reports = nil
	d.mu.Unlock()
	for _, report := range reports {
		_ = run.Item("webhook report", "", report)
	}
}

func (d *dispatcher) untrack(s eventlog.Stamp) {
	if t := d.tracked[s]; t != nil {
		d.trackedBytes -= t.size()
		delete(d.tracked, s)
	}
	select {
	case d.settled <- struct{}{}:
	default:
	}
}
