package webhook

import (
	"errors"
	"log/slog"
	"slices"
	"time"

	"github.com/fjord-media/fjord/internal/events/eventlog"
	"github.com/fjord-media/fjord/internal/events/notification"
	"github.com/fjord-media/fjord/internal/room"
)

// finish applies the result of an attempt to its queue.
func (d *dispatcher) finish(a *attempt, hook room.Webhook, err error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	q := a.queue
	defer d.queues.end(a)
	v, status := judge(err)
	switch {
	case errors.Is(err, errNotOurs):
		d.queues.remove(q, a.Stamp)
		d.untrack(a.Stamp)
	case errors.Is(err, errSuperseded):
		d.counts.Merged.Add(1)
		d.settle(q, a.Stamp)
	case errors.Is(err, errNoReceiver):
		d.settle(q, a.Stamp)
	case err == nil:
		q.to.succeeded()
		d.counts.Delivered.Add(1)
		d.settle(q, a.Stamp)
		if a.slot != &q.retryingAside {
			d.accepted(q, a.Stamp)
		}
	case !q.has(a.Stamp): // the log has dropped it meanwhile
	case errors.Is(err, errReplaced):
		d.giveUp(q, a.Stamp, hook.ID, err)
	case v == final || age(a.Stamp)-d.Log.Lag() > d.RetryFor:
		q.to.fail(err)
		d.giveUp(q, a.Stamp, hook.ID, err)
	default:
		q.to.fail(err)
		if status.wait > 0 {
			d.pause(q.to, status.wait)
		}
		d.failed(a, hook, err)
		return
	}
	if about := (subject{hook.Room, hook.Subject}); q.to.latest[about] == a.Stamp {
		delete(q.to.latest, about)
	}
}

func (to *urlQueue) succeeded() {
	to.successes++
	to.failing = false
	to.host.failures = 0
	to.maxSending = min(to.maxSending+1, perURL)
}

func (to *urlQueue) fail(err error) {
	to.failing, to.lastError, to.failedAt = true, err, time.Now()
	to.host.failures++
}

// accepted follows the delivery of s. Newer held events return to the queue, in order. Older ones get
// one more attempt at once, because the receiver may have recovered just before s.
func (d *dispatcher) accepted(q *roomQueue, s eventlog.Stamp) {
	q.down, q.outage = false, outage{}
	q.requeue(func(f *failure) bool { return f.Compare(s) > 0 })
	if n := len(q.held); n == 0 || q.held[n-1].passed && !q.held[n-1].down && q.round != nil { // nothing is newly passed
		return
	}
	q.round = &round{recovering: true}
	if q.retrying != none && q.retrying != s {
		q.round.began = time.Now()
	}
	for _, f := range slices.Clone(q.held[:q.held.before(s)]) {
		if q.ordered {
			d.giveUp(q, f.Stamp, f.id, errOvertaken)
		} else {
			f.passed, f.stuck, f.down = true, f.stuck || f.down, false
		}
	}
}

// failed schedules the retry of an event.
func (d *dispatcher) failed(a *attempt, hook room.Webhook, err error) {
	q, now := a.queue, time.Now()
	v, status := judge(err)
	f := q.failureOf(a.Stamp, hook.ID)
	if a.slot == &q.retrying {
		q.noteStatus(f, status.code, now)
	}
	f.last, f.status, f.forced = now, status.code, false
	// A success during this attempt proves nothing, because an outage may have ended meanwhile.
	if v == ambiguous && q.outage.failures >= stuckAfter-1 && f.down && a.successes > q.outage.successes {
		f.stuck = true
	}
	refused := v == refusal || v == ambiguous && f.stuck
	if f.down = !refused; refused {
		if f.refusals++; f.refusals == 1 {
			f.since, f.outlives = now, notification.OutlivesRoom(hook.Body)
			d.Log.Refuse(f.Position)
		}
	}
	if f.refusals > 0 && q.life.replaced(f) {
		d.giveUp(q, f.Stamp, hook.ID, errReplaced)
		return
	}
	d.counts.Retried.Add(1)
	d.problems.Log(slog.LevelWarn, q.origin()+" "+causeOf(err), "Sending notification through webhook fails, retrying", q.describe(hook.ID, err)...)
	switch {
	case a.slot == &q.retryingAside:
		d.retryAside(q, f)
	case refused && f.passed:
		d.problems.Log(slog.LevelWarn, q.origin()+" aside", "The receiver refuses a webhook and accepts others, so it is retried out of order", q.describe(hook.ID, err)...)
		q.take(f)
		q.aside.add(f)
		d.retryAside(q, f)
		d.report(f.Stamp, room.WebhookSetAside)
	case refused:
		d.hold(q, f, a.began)
	default:
		d.backOff(q, f, a, v, status.wait)
	}
}

// hold keeps a refused event in its place. The receiver is up, so the outage of the room is over.
func (d *dispatcher) hold(q *roomQueue, f *failure, began time.Time) {
	q.hold(f)
	if q.refusedAt = f.last; q.down || q.refusingSince.IsZero() {
		q.refusingSince = began
	}
	if q.down {
		q.requeue(func(other *failure) bool { return other.down && other.Compare(f.Stamp) > 0 })
		for _, older := range q.held[:q.held.before(f.Stamp)] {
			if older.down {
				older.stuck, older.down = true, false
			}
		}
	}
	if q.down = false; q.round != nil && q.round.tried == f.Stamp {
		q.round.statuses = append(q.round.statuses, f.status)
	}
	d.report(f.Stamp, room.WebhookHeld)
}

// backOff makes a room wait for its receiver. Only a later event can show that an ambiguous failure is
// the fault of this one, so one of them gets an attempt after each deployTime.
func (d *dispatcher) backOff(q *roomQueue, f *failure, a *attempt, v verdict, wait time.Duration) {
	q.hold(f)
	o := &q.outage
	q.down, o.successes = true, q.to.successes
	switch {
	case v != ambiguous:
		o.since = time.Time{}
	case o.since.IsZero():
		o.since, o.skippedAt = a.began, a.began
	case f.last.Sub(o.skippedAt) >= deployTime && a.slot == &q.retrying:
		if o.skip = len(q.events) > 0; o.skip {
			o.skippedAt = f.last
		}
		for _, held := range q.held {
			d.report(held.Stamp, room.WebhookHeld)
		}
	}
	if o.backOff(a.began, d.Backoff); wait > 0 {
		o.retryAt = time.Time{} // the URL is paused instead
	}
}

func (d *dispatcher) retryAside(q *roomQueue, f *failure) {
	f.timer = d.after(time.Until(f.due(d.Options)), q.to, func() {
		if q.aside.has(f) {
			q.dueAside.add(f)
			q.wake()
		}
	})
}

func (d *dispatcher) giveUp(q *roomQueue, s eventlog.Stamp, id string, err error) {
	d.counts.Failed.Add(1)
	d.Logger.Warn("Sending notification through webhook fails, giving up", q.describe(id, err)...)
	d.settle(q, s)
}

func (q *roomQueue) describe(id string, err error) []any {
	return []any{"url", q.origin(), "room_id", string(q.room), "webhook_id", id, "error", err}
}

func (q *roomQueue) origin() string { return q.opts.Projects.originOf(q.to.route) }
