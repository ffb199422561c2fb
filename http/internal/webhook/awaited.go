package webhook

import (
	"slices"
	"time"

	"github.com/fjord-media/fjord/internal/eventlog"
	"github.com/fjord-media/fjord/room"
)

const (
	// awaitTime is how long a restarted node leaves an older webhook to another node.
	awaitTime = time.Minute
	awaitPoll = 100 * time.Millisecond
)

// awaited is a pending record that no queue of this process has yet.
type awaited struct {
	eventlog.Stamp
	until time.Time
}

// AwaitPending makes each room's later webhooks wait for those that the log has pending, whichever
// node sends them. It is for the start of a node with spanning rooms, when no outbox may have their
// order any more. It may wait for the disk.
func (w *Sender) AwaitPending() {
	d, until := w.dispatcher, time.Now().Add(awaitTime)
	for r := range w.Log.Read(eventlog.Query{Pending: true}) {
		if r.Subject != "" { // a later update supersedes it
			continue
		}
		ordered := eventlog.IsVerbatim(r.Message)
		url, _ := w.resolve(r.URL, ordered)
		d.mu.Lock()
		q := d.queues.openRoom(url, queueKey{room.ID(r.Room), ordered})
		q.awaited = append(q.awaited, awaited{r.Stamp, until})
		q.wake()
		d.startWorker(q.to.host)
		d.mu.Unlock()
	}
}

func (q *roomQueue) awaitsOlder() bool {
	return len(q.awaited) > 0 && q.awaited[0].Compare(q.events[0]) < 0
}

func (q *roomQueue) stopAwaiting(at eventlog.Position) {
	if i := slices.IndexFunc(q.awaited, func(a awaited) bool { return a.Position == at }); i >= 0 {
		q.awaited = without(q.awaited, i)
	}
}

// reviewAwaited ends the waits for records that are settled or refused. After awaitTime, this node sends
// a record itself if a later one waits for it: a duplicate is better than the wrong order.
func (d *dispatcher) reviewAwaited(q *roomQueue, now time.Time) {
	for len(q.awaited) > 0 {
		a := q.awaited[0]
		if d.Log.Pending(a.Position) && !d.Log.Refused(a.Position) {
			if now.Before(a.until) {
				return
			}
			if n := len(q.events); n > 0 && a.Compare(q.events[n-1]) < 0 {
				d.queues.add(q, a.Stamp)
			}
		}
		q.awaited = without(q.awaited, 0)
	}
}
