package webhook

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/fjord-media/fjord/internal/events/eventlog"
	"github.com/fjord-media/fjord/internal/room"
)

// Backlog is what waits for one receiver.
type Backlog struct {
	Origin    string // scheme, host and port; the rest of a URL may be secret
	Waiting   int
	SetAside  int // of those, the ones that the route refuses while it accepts others
	Oldest    time.Duration
	LastError string // empty if no attempt has failed since the backlog began
	FailedAt  time.Time
	Rooms     map[room.ID]RoomBacklog
}

// RoomBacklog is one room's part of a Backlog.
type RoomBacklog struct {
	Waiting int
	Oldest  time.Duration
}

// Backlogs lists the receivers for which events wait, by origin.
func (w *Sender) Backlogs() []Backlog {
	w.dispatcher.mu.Lock()
	defer w.dispatcher.mu.Unlock()
	byOrigin := map[string]Backlog{}
	for _, to := range w.dispatcher.queues.urls {
		origin := w.Projects.originOf(to.route)
		b := byOrigin[origin]
		b.Origin = origin
		b.add(to)
		if b.Waiting > 0 {
			byOrigin[b.Origin] = b
		}
	}
	return slices.SortedFunc(maps.Values(byOrigin), func(a, b Backlog) int { return cmp.Compare(a.Origin, b.Origin) })
}

func (b *Backlog) add(to *urlQueue) {
	if to.failedAt.After(b.FailedAt) {
		b.LastError, b.FailedAt = to.lastError.Error(), to.failedAt
	}
	if b.Rooms == nil {
		b.Rooms = map[room.ID]RoomBacklog{}
	}

	for _, q := range to.rooms {
		waiting, oldest := len(q.events)+len(q.held)+len(q.aside), q.oldest()
		if waiting > 0 {
			b.Waiting, b.SetAside, b.Oldest = b.Waiting+waiting, b.SetAside+len(q.aside), max(b.Oldest, oldest)
			b.Rooms[q.room] = RoomBacklog{b.Rooms[q.room].Waiting + waiting, max(b.Rooms[q.room].Oldest, oldest)}
		}
	}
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

// Waiting is how many deliveries wait, and how long the oldest has.
func (w *Sender) Waiting() (n int, oldest time.Duration) {
	for _, b := range w.Backlogs() {
		n += b.Waiting
		oldest = max(oldest, b.Oldest)
	}
	return n, oldest
}

func (w *Sender) setAside() (n float64) {
	for _, b := range w.Backlogs() {
		n += float64(b.SetAside)
	}
	return n
}

// Retry ends the backoff of a Backlog's Origin, or with "" of all receivers.
func (w *Sender) Retry(origin string) {
	w.dispatcher.retryNow(func(to *urlQueue) bool { return origin == "" || origin == w.Projects.originOf(to.route) })
}

// GiveUp ends the delivery of what waits for a Backlog's Origin: that of one room, or with "" of all. It returns how many
// webhooks those were. Their events stay in the log, and later ones are sent as usual.
func (w *Sender) GiveUp(origin string, id room.ID) int {
	n := w.dispatcher.abandon(func(to *urlQueue) bool { return origin == w.Projects.originOf(to.route) }, id)
	w.dispatcher.callReports()
	if n > 0 {
		w.Logger.Warn("Webhook notifications were given up on request", "url", origin, "room_id", string(id), "count", n)
	}
	return n
}

func (d *dispatcher) abandon(which func(*urlQueue) bool, id room.ID) (n int) {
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
				d.settle(q, s)
			}
			n += len(all)
			q.wake()
		}
		maps.DeleteFunc(to.latest, func(about subject, _ eventlog.Stamp) bool { return id == "" || about.room == id })
		d.startWorker(to.host)
	}
	d.counts.Failed.Add(int64(n))
	return n
}
