package webhook

import (
	"slices"

	"github.com/fjord-media/fjord/internal/eventlog"
	"github.com/fjord-media/fjord/internal/notification"
	"github.com/fjord-media/fjord/room"
)

// roomLife detects that a new room has an id for which events wait, under any URL. A creation counts
// only after an end, because nodes also announce running rooms when they connect or restart.
type roomLife struct {
	queues []*roomQueue
	// In Unix microseconds:
	latest, endedAt, begunAt, replacedAt int64

	recalled bool // the log has been searched for its boundaries
}

// replaced reports whether an event belongs to an earlier room with the id.
func (l *roomLife) replaced(s eventlog.Stamp) bool { return s.Time < l.replacedAt }

// observe takes a boundary of a room, at a time or with 0 after all its known events.
func (d *dispatcher) observe(id room.ID, b notification.Boundary, at int64) {
	if b == 0 {
		return
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	if l := d.queues.lives[id]; l != nil {
		if at == 0 {
			at = l.latest + 1
		}
		d.cross(l, b, at)
		d.reportSoon()
	}
}

// cross ends the refused events of a replaced room. Its other events wait for a receiver that is down,
// and are still delivered in order.
func (d *dispatcher) cross(l *roomLife, b notification.Boundary, at int64) {
	l.latest = max(l.latest, at)
	if b == notification.RoomEnds {
		l.endedAt = max(l.endedAt, at)
	}
	if b == 0 || at <= l.endedAt || l.endedAt <= l.begunAt {
		return
	}
	if l.begunAt = at; b == notification.RoomResumes {
		return
	}
	l.replacedAt = at
	for _, q := range l.queues {
		var ended failures
		for _, f := range q.failed {
			if f.refusals > 0 && l.replaced(f.Stamp) && !q.inFlight(f.Stamp) {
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
