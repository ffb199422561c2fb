package webhook

import (
	"maps"
	"slices"
	"time"

	"github.com/fjord-media/fjord/internal/base/tally"
	"github.com/fjord-media/fjord/internal/events/eventlog"
	"github.com/fjord-media/fjord/internal/room"
)

// Backlog is what waits for one receiver. It names the webhooks, because other nodes may have queued them too:
// a node that returns resumes those that another has adopted.
type Backlog struct {
	Origin    string // scheme, host and port; the rest of a URL may be secret
	Waiting   tally.Set
	SetAside  tally.Set // of those, the ones that the route refuses while it accepts others
	Oldest    time.Duration
	LastError string // empty if no attempt has failed since the backlog began
	FailedAt  time.Time
	Rooms     map[room.ID]RoomBacklog
}

// RoomBacklog is one room's part of a Backlog.
type RoomBacklog struct {
	Waiting tally.Set
	Oldest  time.Duration
}

// queued is a copy of the queues of one origin, so that a large backlog is counted without their lock.
type queued struct {
	rooms     map[room.ID][]eventlog.Stamp
	aside     []eventlog.Stamp
	lastError error
	failedAt  time.Time
}

// Backlogs lists the receivers for which events wait, by origin.
func (w *Sender) Backlogs() (all []Backlog) {
	byOrigin, followed := w.dispatcher.copyQueues()
	isEnded := func(s eventlog.Stamp) bool { return w.dispatcher.endedElsewhere(s, followed[s]) }
	for _, origin := range slices.Sorted(maps.Keys(byOrigin)) {
		b := byOrigin[origin].backlog(origin, isEnded)
		if len(b.Rooms) > 0 {
			all = append(all, b)
		}
	}
	return all
}

func (d *dispatcher) copyQueues() (map[string]*queued, map[eventlog.Stamp]*tracked) {
	d.mu.Lock()
	defer d.mu.Unlock()
	byOrigin := map[string]*queued{}
	for _, to := range d.queues.urls {
		origin := d.Projects.originOf(to.route)
		if byOrigin[origin] == nil {
			byOrigin[origin] = &queued{rooms: map[room.ID][]eventlog.Stamp{}}
		}
		byOrigin[origin].add(to)
	}
	return byOrigin, maps.Clone(d.tracked)
}

func (c *queued) add(to *urlQueue) {
	if to.failedAt.After(c.failedAt) {
		c.lastError, c.failedAt = to.lastError, to.failedAt
	}

	for _, q := range to.rooms {
		stamps := append(c.rooms[q.room], q.events...)
		for _, f := range q.held {
			stamps = append(stamps, f.Stamp)
		}
		for _, f := range q.aside {
			stamps, c.aside = append(stamps, f.Stamp), append(c.aside, f.Stamp)
		}
		c.rooms[q.room] = stamps
	}
}

func (c *queued) backlog(origin string, isEnded func(eventlog.Stamp) bool) Backlog {
	b := Backlog{Origin: origin, SetAside: setOf(slices.DeleteFunc(c.aside, isEnded)), FailedAt: c.failedAt, Rooms: map[room.ID]RoomBacklog{}}
	if c.lastError != nil {
		b.LastError = c.lastError.Error()
	}

	var sets []tally.Set
	for id, stamps := range c.rooms {
		stamps = slices.DeleteFunc(stamps, isEnded)
		if len(stamps) > 0 {
			part := RoomBacklog{setOf(stamps), age(slices.MinFunc(stamps, eventlog.Stamp.Compare))}
			b.Rooms[id], b.Oldest = part, max(b.Oldest, part.Oldest)
			sets = append(sets, part.Waiting)
		}
	}
	b.Waiting = tally.Union(sets...)
	return b
}

func setOf(stamps []eventlog.Stamp) tally.Set {
	items := make([]tally.Item, len(stamps))
	for i, s := range stamps {
		items[i] = tally.Item{Stream: uint64(s.Stream), Seq: s.Seq}
	}
	return tally.Of(items...)
}

func (q *roomQueue) oldest() (oldest time.Duration) {
	if len(q.events) > 0 {
		oldest = age(q.events[0])
	}
	for _, list := range [...]failures{q.held, q.aside} {
		if len(list) > 0 {
			oldest = max(oldest, age(list[0].Stamp))
		}
	}
	return oldest
}

// Waiting is how many deliveries are in this node's queues, and how long the oldest has waited. Unlike
// Backlogs, it does not read each of them.
func (w *Sender) Waiting() (n int, oldest time.Duration) {
	w.dispatcher.eachRoom(func(q *roomQueue) {
		n += len(q.events) + len(q.held) + len(q.aside)
		oldest = max(oldest, q.oldest())
	})
	return n, oldest
}

func (w *Sender) setAside() (n float64) {
	w.dispatcher.eachRoom(func(q *roomQueue) { n += float64(len(q.aside)) })
	return n
}

func (d *dispatcher) eachRoom(visit func(*roomQueue)) {
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, to := range d.queues.urls {
		for _, q := range to.rooms {
			visit(q)
		}
	}
}

// Retry ends the backoff of a Backlog's Origin, or with "" of all receivers.
func (w *Sender) Retry(origin string) {
	w.dispatcher.retryNow(func(to *urlQueue) bool { return origin == "" || origin == w.Projects.originOf(to.route) })
}

// GiveUp ends the delivery of what waits for a Backlog's Origin: that of one room, or with "" of all. It returns those
// webhooks. Their events stay in the log, and later ones are sent as usual.
func (w *Sender) GiveUp(origin string, id room.ID) tally.Set {
	ended := setOf(w.dispatcher.abandon(func(to *urlQueue) bool { return origin == w.Projects.originOf(to.route) }, id))
	w.dispatcher.callReports()
	if n := ended.Len(); n > 0 {
		w.Logger.Warn("Webhook notifications were given up on request", "url", origin, "room_id", string(id), "count", n)
	}
	return ended
}

func (d *dispatcher) abandon(which func(*urlQueue) bool, id room.ID) (ended []eventlog.Stamp) {
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, to := range d.queues.urls {
		if !which(to) {
			continue
		}

		for _, q := range to.rooms {
			if id != "" && q.room != id {
				continue
			}
			all := d.queues.removeAll(q, func(eventlog.Stamp) bool { return true })
			slices.SortFunc(all, eventlog.Stamp.Compare)
			for _, s := range all {
				if !d.endedElsewhere(s, d.tracked[s]) {
					ended = append(ended, s)
				}
				d.settle(q, s)
			}
			q.wake()
		}
		maps.DeleteFunc(to.latest, func(about subject, _ eventlog.Stamp) bool { return id == "" || about.room == id })
		d.startWorker(to.host)
	}
	d.counts.Failed.Add(int64(len(ended)))
	return ended
}
