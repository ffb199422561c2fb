package webhook

import (
	"slices"
	"time"

	"github.com/fjord-media/fjord/internal/events/eventlog"
	"github.com/fjord-media/fjord/internal/events/notification"
	"github.com/fjord-media/fjord/internal/room"
)

// roomLife detects that a new room has an id for which events wait, under any URL. A creation counts
// only after an end, because nodes also announce running rooms when they connect or restart.
type roomLife struct {
	queues []*roomQueue
	// In Unix microseconds:
	latest, endedAt, begunAt, replacedAt int64
	crashes                              []int64 // since begunAt

	recalled bool // the log has been searched for its boundaries
}

// replaced reports whether an event describes the state of an earlier room with the id. One that outlives its room
// describes something finished, which stays true.
func (l *roomLife) replaced(f *failure) bool { return !f.outlives && f.Time < l.replacedAt }

// Observe takes an event that another node posts. A new room ends the retries for the last one with its id.
func (w *Sender) Observe(e room.Event) {
	d := w.dispatcher
	switch e.(type) {
	case room.RoomCreated:
		d.withLife(e.Room(), d.announced)
	case room.RoomDeleted:
		d.withLife(e.Room(), func(l *roomLife) {
			l.crashes = nil
			d.cross(l, notification.RoomEnds, l.latest+1)
		})
	case room.RoomCrashed:
		d.withLife(e.Room(), func(l *roomLife) { d.cross(l, notification.RoomCrashes, l.latest+1) })
	}
}

// ObserveRecord is Observe for a record, which also says whether its room was restored.
func (w *Sender) ObserveRecord(r eventlog.Record) {
	if b := notification.BoundaryOf(r); b != 0 {
		w.dispatcher.withLife(room.ID(r.Room), func(l *roomLife) {
			w.dispatcher.cross(l, b, min(r.Time, max(time.Now().UnixMicro(), l.latest)+1)) // its node's clock may be ahead
		})
	}
}

// withLife calls fn with mu held, if events of the room wait.
func (d *dispatcher) withLife(id room.ID, fn func(*roomLife)) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if l := d.queues.lives[id]; l != nil {
		fn(l)
		d.reportSoon()
	}
}

// announced takes a room of another node. After a crash it may be the restored room, which only its
// record reveals. Until then, only the refused events that would misinform the receiver in either
// case end: room_crashed, and those in LiveKit's format, which would follow room_started.
func (d *dispatcher) announced(l *roomLife) {
	if len(l.crashes) == 0 {
		d.cross(l, notification.RoomBegins, l.latest+1)
		return
	}
	d.endRefused(l, func(q *roomQueue, f *failure) bool { return q.ordered || slices.Contains(l.crashes, f.Time) })
}

// cross ends the refused events of a replaced room. Its other events wait for a receiver that is down,
// and are still delivered in order.
func (d *dispatcher) cross(l *roomLife, b notification.Boundary, at int64) {
	l.latest = max(l.latest, at)
	if b == notification.RoomCrashes && at > l.begunAt && !slices.Contains(l.crashes, at) {
		l.crashes = append(l.crashes, at)
	}
	if b == notification.RoomEnds || b == notification.RoomCrashes {
		l.endedAt = max(l.endedAt, at)
	}
	if b == 0 || at <= l.endedAt || l.endedAt <= l.begunAt {
		return
	}
	l.begunAt, l.crashes = at, nil
	if b == notification.RoomBegins {
		l.replacedAt = at
		d.endRefused(l, func(_ *roomQueue, f *failure) bool { return l.replaced(f) })
	}
}

func (d *dispatcher) endRefused(l *roomLife, which func(*roomQueue, *failure) bool) {
	for _, q := range l.queues {
		var ended failures
		for _, f := range q.failed {
			if f.refusals > 0 && which(q, f) {
				ended = append(ended, f)
			}
		}
		slices.SortFunc(ended, func(a, b *failure) int { return a.Compare(b.Stamp) })
		for _, f := range ended {
			d.giveUp(q, f.Stamp, f.id, errReplaced)
		}
		q.wake()
		d.startWorker(q.to.host)
	}
}

type boundary struct {
	kind notification.Boundary
	at   int64
}

// recall reads the boundaries of a room whose refused event this process takes over, once. It may wait
// for the disk.
func (d *dispatcher) recall(id room.ID) (list []boundary) {
	d.mu.Lock()
	known := d.queues.lives[id] != nil && d.queues.lives[id].recalled
	d.mu.Unlock()
	if known {
		return nil
	}
	for r := range d.Log.Read(eventlog.Query{Room: string(id), Essential: true}) {
		if b := notification.BoundaryOf(r); b != 0 {
			list = append(list, boundary{b, r.Time})
		}
	}
	return list
}
