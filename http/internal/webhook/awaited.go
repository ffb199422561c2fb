package webhook

import (
	"slices"
	"time"

	"github.com/fjord-media/fjord/internal/base/run"
	"github.com/fjord-media/fjord/internal/events/eventlog"
	"github.com/fjord-media/fjord/internal/events/notification"
	"github.com/fjord-media/fjord/internal/room"
)

const (
	// awaitTime is how long a restarted node leaves an older webhook to another node.
	awaitTime = time.Minute
	awaitPoll = 100 * time.Millisecond
)

// awaited is a pending record that no queue of this process has yet.
type awaited struct {
	eventlog.Stamp
	id       string
	outlives bool // see room.OutlivesRoom
	until    time.Time
	// follows is the newest queued webhook that precedes it in the log. An outbox's webhook gets its stamp when
	// it is queued, so it would otherwise wait for a later record, whose sender waits for it in turn.
	follows eventlog.Stamp
}

// place is the stamp after which the room's webhooks wait for a.
func (a awaited) place() eventlog.Stamp { return laterStamp(a.Stamp, a.follows) }

func laterStamp(a, b eventlog.Stamp) eventlog.Stamp {
	if a.Compare(b) > 0 {
		return a
	}
	return b
}

// AwaitPending makes each room's later webhooks wait for those that the log has pending, whichever
// node sends them. It is for the start of a node with spanning rooms, when no outbox may have their
// order any more. It may wait for the disk.
func (w *Sender) AwaitPending() { w.await(func(eventlog.Record) bool { return true }) }

// AwaitBacklog is AwaitPending for a node that is about to stop. If all nodes stop, each sends its last
// events at once, and those must not pass the backlog of another node. They stay in the log instead.
func (w *Sender) AwaitBacklog() {
	d, own := w.dispatcher, map[eventlog.Position]bool{}
	d.mu.Lock()
	for s := range d.tracked {
		own[s.Position] = true
	}
	d.mu.Unlock()
	w.await(func(r eventlog.Record) bool { return !own[r.Position] })
}

func (w *Sender) await(which func(eventlog.Record) bool) {
	d, until := w.dispatcher, time.Now().Add(awaitTime)
	for r := range w.Log.Read(eventlog.Query{Pending: true}) {
		_ = run.Item("event", r.ID, func() {
			if r.Subject != "" || !which(r) { // a later update supersedes one with a subject
				return
			}
			key := queueKey{room.ID(r.Room), eventlog.IsVerbatim(r.Message)}
			url, _ := w.resolve(key, r.URL)
			d.addAwaited(url, key, awaited{Stamp: r.Stamp, id: r.ID, outlives: notification.OutlivesRoom(r.Message), until: until})
		})
	}
}

func (d *dispatcher) addAwaited(url route, key queueKey, a awaited) {
	d.mu.Lock()
	defer d.mu.Unlock()
	q := d.queues.openRoom(url, key)
	if n := len(q.awaited); !q.has(a.Stamp) && (n == 0 || q.awaited[n-1].Compare(a.Stamp) < 0) {
		q.awaited = append(q.awaited, a)
	}
	q.wake()
	d.startWorker(q.to.host)
}

func (q *roomQueue) awaitsOlder() bool {
	return len(q.awaited) > 0 && q.awaited[0].place().Compare(q.events[0]) < 0
}

// stopAwaiting takes the stamp with which a record is queued.
func (q *roomQueue) stopAwaiting(s eventlog.Stamp) {
	if i := slices.IndexFunc(q.awaited, func(a awaited) bool { return a.Position == s.Position }); i >= 0 {
		q.awaited[i].follows = laterStamp(q.awaited[i].follows, s)
		q.removeAwaited(i)
	}
}

func (q *roomQueue) removeAwaited(i int) {
	if i+1 < len(q.awaited) {
		q.awaited[i+1].follows = laterStamp(q.awaited[i+1].follows, q.awaited[i].follows)
	}
	q.awaited = without(q.awaited, i)
}

// hasLater reports whether an event that is later than s waits or is held.
func (q *roomQueue) hasLater(s eventlog.Stamp) bool {
	return len(q.events) > 0 && s.Compare(q.events[len(q.events)-1]) < 0 || q.held.before(s) < len(q.held)
}

// reviewAwaited ends the waits for records that are settled. This node sends a record itself if a later
// one waits for it, because a duplicate is better than the wrong order: after awaitTime, or at once if
// the receiver has refused it during what may be a deploy.
func (d *dispatcher) reviewAwaited(q *roomQueue, now time.Time) {
	for len(q.awaited) > 0 {
		a := q.awaited[0]
		refused, precedes := d.Log.Refused(a.Position), q.hasLater(a.place())
		switch {
		case !d.Log.Pending(a.Position), refused && age(a.Stamp) > deployTime:
		case now.Before(a.until) && (!refused || !precedes):
			return
		case precedes && d.queues.add(q, a.Stamp) && refused:
			q.resume(a.Stamp, a.id, a.outlives)
		}
		q.removeAwaited(0)
	}
}
