package webhook

import (
	"cmp"
	"context"
	"maps"
	"sync"
	"time"

	"github.com/fjord-media/fjord/internal/base/logx"
	"github.com/fjord-media/fjord/internal/base/run"
	"github.com/fjord-media/fjord/internal/events/eventlog"
	"github.com/fjord-media/fjord/internal/events/notification"
	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/state/nodes"
)

// dispatcher runs the requests and timers of the queues, and settles events in the log.
type dispatcher struct {
	*Options
	counts   *Counts
	post     func(context.Context, room.Webhook) error
	group    *run.Group
	problems *logx.Repeats
	settled  chan struct{} // gets a value when an event waits no longer

	mu           sync.Mutex
	queues       queues
	tracked      map[eventlog.Stamp]*tracked
	trackedBytes int
	reports      []func()
	clock        int64 // orders tracked webhooks as they were sent
}

// enqueue queues the webhook of a record.
func (d *dispatcher) enqueue(r eventlog.Record, pause time.Duration) {
	key, b := queueKey{room.ID(r.Room), eventlog.IsVerbatim(r.Message)}, notification.BoundaryOf(r)
	url, changed := d.resolve(key, r.URL)
	refused := !changed && d.Log.Refused(r.Position)
	outlives := refused && notification.OutlivesRoom(r.Message)
	var past []boundary
	if refused {
		past = d.recall(key.room)
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	q := d.queues.openRoom(url, key)
	if pause > 0 && !q.to.paused() {
		d.pause(q.to, pause)
	}
	if d.add(q, r.Subject, r.Stamp) && refused {
		q.resume(r.Stamp, r.ID, outlives)
		q.life.recalled = true
	}
	for _, p := range past {
		d.cross(q.life, p.kind, p.at)
	}
	d.cross(q.life, b, r.Time)
	d.reportSoon()
}

// add and the other methods that take queues are called with mu held.
func (d *dispatcher) add(q *roomQueue, name string, s eventlog.Stamp) bool {
	q.stopAwaiting(s)
	added := d.queues.add(q, s)
	about := subject{q.room, name}
	if earlier := q.to.latest[about]; added && name != "" && earlier.Compare(s) < 0 {
		q.to.latest[about] = s
		// A failed event keeps its place, so that a flood does not reset its retry state.
		late := age(q.events[0]) > backlogAge || len(q.held) > 0 && age(q.held[0].Stamp) > backlogAge
		if late && q.has(earlier) && q.failed[earlier] == nil && !q.inFlight(earlier) {
			d.counts.Merged.Add(1)
			d.settle(q, earlier)
		}
	}
	q.wake()
	d.startWorker(q.to.host)
	return added
}

func (d *dispatcher) startWorker(host *hostQueue) {
	if len(host.ready) > 0 && host.workers < perHost && d.group.Go("sender", func(ctx context.Context) error { return d.work(ctx, host) }) {
		host.workers++
	}
}

// work makes one request after the other until no URL of the host has more.
func (d *dispatcher) work(ctx context.Context, host *hostQueue) error {
	for ctx.Err() == nil {
		a, t := d.next(host)
		if a == nil {
			break
		}
		hook, err := d.send(ctx, a, t)
		if err != nil && ctx.Err() != nil { // it was cut off, and stays pending
			break
		}
		d.finish(a, hook, err)
		d.callReports()
	}
	return nil
}

// send makes the request of an attempt. A panic over the event or its response is the attempt's error.
func (d *dispatcher) send(ctx context.Context, a *attempt, t *tracked) (hook room.Webhook, err error) {
	panicked := run.Item("webhook of room", string(a.queue.room), func() {
		hook, err = d.load(a.Stamp, t)
		hook.Room, hook.URL = a.queue.room, a.queue.to.url
		if err == nil {
			err = d.obsolete(a, hook)
		}
		if err == nil {
			err = d.post(ctx, hook)
		}
	})

	return hook, cmp.Or(panicked, err)
}

func (d *dispatcher) next(host *hostQueue) (*attempt, *tracked) {
	d.mu.Lock()
	defer d.mu.Unlock()
	for q := host.next(); q != nil; q = host.next() {
		a := d.turn(q)
		if q.to.schedule(); a != nil {
			d.startWorker(host)
			return a, d.tracked[a.Stamp]
		}
	}
	host.workers--
	return nil, nil
}

// turn begins the queue's next request, if it has one, and sets its timer.
func (d *dispatcher) turn(q *roomQueue) *attempt {
	now := time.Now()
	if q.timer != nil {
		q.timer.Stop()
	}
	if d.reviewAwaited(q, now); q.idle() {
		d.queues.close(q)
		return nil
	}
	a := q.choose(now)
	if a != nil {
		d.queues.begin(q, a, now)
		if len(q.failed) > 0 { // a second request may be due
			q.wake()
			return a
		}
	}
	if at := q.wakeAt(now); !at.IsZero() {
		q.timer = d.after(at.Sub(now), q.to, q.wake)
	}
	return a
}

// endedElsewhere reports whether another node has settled a queued webhook, or has taken its outbox. It stays in
// its queue until its next turn. t is nil unless it is tracked.
func (d *dispatcher) endedElsewhere(s eventlog.Stamp, t *tracked) bool {
	if t == nil {
		return !d.Log.Pending(s.Position)
	}
	select {
	case <-t.withdrawn:
		return true
	default:
		return false
	}
}

// load may wait for the disk.
func (d *dispatcher) load(s eventlog.Stamp, t *tracked) (room.Webhook, error) {
	if t != nil {
		if d.endedElsewhere(s, t) {
			return t.Webhook, errNotOurs
		}
		return t.Webhook, nil
	}
	r, found := d.Log.Get(s.Position)
	hook, valid := d.webhookOf(r)
	switch {
	case !found || d.endedElsewhere(s, nil):
		return hook, errNotOurs
	case !valid:
		return hook, errUnknownType
	}
	return hook, nil
}

// obsolete returns why an attempt needs no request, or nil.
func (d *dispatcher) obsolete(a *attempt, hook room.Webhook) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	q := a.queue
	refused := q.failed[a.Stamp] != nil && q.failed[a.Stamp].refusals > 0
	switch {
	case hook.Subject != "" && (refused || age(a.Stamp) > backlogAge) && q.to.latest[subject{hook.Room, hook.Subject}] != a.Stamp:
		return errSuperseded
	case refused && q.life.replaced(q.failed[a.Stamp]):
		return errReplaced
	case q.to.failing && age(a.Stamp)-d.Log.Lag() > d.RetryFor: // a timeout for each would keep a backlog from expiring
		return q.to.lastError
	}
	return nil
}

// pause has a URL send nothing for a while, and then one event first: all rooms'
// at once would be refused again.
func (d *dispatcher) pause(to *urlQueue, wait time.Duration) {
	to.maxSending = 1
	if until := time.Now().Add(wait); until.After(to.pausedUntil) {
		to.pausedUntil = until
	}
	d.after(wait, to, to.schedule)
}

// after calls fn with mu held, and then sends what has become ready.
func (d *dispatcher) after(wait time.Duration, to *urlQueue, fn func()) *time.Timer {
	return run.Timer(wait, run.EndNode, func() {
		d.mu.Lock()
		defer d.mu.Unlock()
		if d.group.Context().Err() == nil {
			fn()
			d.startWorker(to.host)
		}
	})
}

// retryNow ends the backoff and the pauses of some URLs.
func (d *dispatcher) retryNow(which func(*urlQueue) bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, to := range d.queues.urls {
		if !which(to) {
			continue
		}
		to.pausedUntil = time.Time{}
		for _, q := range to.rooms {
			q.outage.retryAt, q.roundAt = time.Time{}, time.Now()
			for _, f := range q.held {
				f.forced = true
			}
			for _, f := range q.aside {
				if f.timer.Stop() {
					q.dueAside.add(f)
				}
			}
			q.wake()
		}
		to.schedule()
		d.startWorker(to.host)
	}
}

// settle removes an event that needs no further attempt, and notes that in the log.
func (d *dispatcher) settle(q *roomQueue, s eventlog.Stamp) {
	var origin nodes.Run
	if t := d.tracked[s]; t != nil {
		origin = originRun(t.Webhook)
	}
	d.queues.remove(q, s)
	d.Log.Settle(s.Position, origin)
	d.report(s, room.WebhookSettled)
	d.untrack(s)
}

// forget removes the events that the log has dropped, and calls lost with each that was waiting.
func (d *dispatcher) forget(dropped []eventlog.Record, lost func(room.Webhook)) {
	records, rooms := map[eventlog.Position]*eventlog.Record{}, map[room.ID]bool{}
	for i, r := range dropped {
		records[r.Position], rooms[room.ID(r.Room)] = &dropped[i], true
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	gone := func(s eventlog.Stamp) bool { return records[s.Position] != nil && d.tracked[s] == nil }
	urls := map[*urlQueue]bool{}
	for id := range rooms {
		if d.queues.lives[id] == nil {
			continue
		}
		for _, q := range d.queues.lives[id].queues {
			for _, s := range d.queues.removeAll(q, gone) {
				lost(room.Webhook{URL: q.to.url, Room: id, ID: records[s.Position].ID})
			}
			urls[q.to] = true
			q.wake()
		}
	}
	for to := range urls {
		maps.DeleteFunc(to.latest, func(_ subject, s eventlog.Stamp) bool { return gone(s) })
		d.startWorker(to.host)
	}
}

// left is how many events wait.
func (d *dispatcher) left() int {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.queues.waiting
}
