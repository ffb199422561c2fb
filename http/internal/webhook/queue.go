package webhook

import (
	"slices"
	"time"

	"github.com/fjord-media/fjord/internal/events/eventlog"
	"github.com/fjord-media/fjord/internal/room"
)

// Limits of deliveries.
const (
	perURL  = 16 // requests at once
	perHost = 64 // the same, of all URLs of a host
	// perHostRetries of those may be scheduled retries of refused events, which leaves room for new events.
	perHostRetries = 8
	// backlogAge is the delay from which a superseded metadata update is not sent.
	backlogAge = 2 * time.Second
)

// hostQueue takes turns between the URLs of one host.
type hostQueue struct {
	origin    route        // its URL has no path
	urls      int          // that have events
	ready     []*urlQueue  // those that may send now
	workers   int          // goroutines
	retries   int          // see perHostRetries
	parked    []*roomQueue // those that wait for one of them
	failures  int          // since the last success
	nextRetry time.Time    // see admitsRetry
}

// urlQueue has the events for one URL. It lasts while there are any.
type urlQueue struct {
	route
	target      target // of a project, when its settings were last read
	host        *hostQueue
	rooms       map[queueKey]*roomQueue
	latest      map[subject]eventlog.Stamp // the newest waiting update
	ready       []*roomQueue               // those that may send now
	scheduled   bool                       // in host.ready
	sending     int                        // requests
	maxSending  int                        // requests at once: one after the route asked for a pause, one more after each success
	pausedUntil time.Time                  // the end of that pause
	successes   int
	failing     bool // the last attempt has failed
	lastError   error
	failedAt    time.Time
}

type subject struct {
	room room.ID
	name string
}

// queues decides which room sends next. Hosts and projects are independent, the URLs of a host take turns, and
// so do the rooms of a URL.
type queues struct {
	opts    *Options
	urls    map[route]*urlQueue
	hosts   map[route]*hostQueue
	lives   map[room.ID]*roomLife
	waiting int // events, those that are being sent included
}

func newQueues(o *Options) queues {
	return queues{opts: o, urls: map[route]*urlQueue{}, hosts: map[route]*hostQueue{}, lives: map[room.ID]*roomLife{}}
}

// open returns the queues of a URL, which it adds if necessary.
func (all *queues) open(url route) *urlQueue {
	if to := all.urls[url]; to != nil {
		return to
	}
	origin := route{url.project, originOf(url.url)}
	host := all.hosts[origin]
	if host == nil {
		host = &hostQueue{origin: origin}
		all.hosts[origin] = host
	}
	host.urls++
	to := &urlQueue{route: url, host: host, maxSending: perURL, rooms: map[queueKey]*roomQueue{}, latest: map[subject]eventlog.Stamp{}}
	to.target, _ = all.opts.Projects.target(url) // each attempt gets the error
	all.urls[url] = to
	return to
}

// openRoom returns the queue of a room, which it adds if necessary. The caller wakes it.
func (all *queues) openRoom(url route, key queueKey) *roomQueue {
	to := all.open(url)
	if q := to.rooms[key]; q != nil {
		return q
	}
	if all.lives[key.room] == nil {
		all.lives[key.room] = &roomLife{}
	}
	q := &roomQueue{queueKey: key, opts: all.opts, to: to, life: all.lives[key.room]}
	to.rooms[key] = q
	q.life.queues = append(q.life.queues, q)
	return q
}

// add reports false if the queue has the event already.
func (all *queues) add(q *roomQueue, s eventlog.Stamp) bool {
	if q.has(s) {
		return false
	}
	i, _ := q.search(s)
	q.events = slices.Insert(q.events, i, s)
	q.life.latest = max(q.life.latest, s.Time)
	all.waiting++
	return true
}

// remove takes an event out of its queue. An empty queue ends at its next turn.
func (all *queues) remove(q *roomQueue, s eventlog.Stamp) {
	if !q.has(s) {
		return
	}
	all.waiting--
	if i, found := q.search(s); found {
		q.events = without(q.events, i)
	}
	if f := q.failed[s]; f != nil {
		q.held.remove(f)
		q.aside.remove(f)
		q.dueAside.remove(f)
		delete(q.failed, s)
		if f.timer != nil {
			f.timer.Stop()
		}
	}
}

// removeAll is remove for many events.
func (all *queues) removeAll(q *roomQueue, which func(eventlog.Stamp) bool) (removed []eventlog.Stamp) {
	for s := range q.failed {
		if which(s) {
			all.remove(q, s)
			removed = append(removed, s)
		}
	}
	q.events = slices.DeleteFunc(q.events, func(s eventlog.Stamp) bool {
		if !which(s) {
			return false
		}
		all.waiting--
		removed = append(removed, s)
		return true
	})
	return removed
}

func (all *queues) close(q *roomQueue) {
	if q.life.queues = slices.DeleteFunc(q.life.queues, func(other *roomQueue) bool { return other == q }); len(q.life.queues) == 0 {
		delete(all.lives, q.room)
	}
	to := q.to
	if delete(to.rooms, q.queueKey); len(to.rooms) > 0 {
		return
	}
	delete(all.urls, to.route)
	if to.host.urls--; to.host.urls == 0 {
		delete(all.hosts, to.host.origin)
	}
}

func (to *urlQueue) paused() bool { return time.Now().Before(to.pausedUntil) }

// schedule lets a URL take its turn when it may send.
func (to *urlQueue) schedule() {
	if to.scheduled || len(to.ready) == 0 || to.sending >= to.maxSending || to.paused() {
		return
	}
	to.scheduled = true
	to.host.ready = append(to.host.ready, to)
}

// next returns the queue whose turn it is, or nil. The caller schedules its URL afterwards.
func (host *hostQueue) next() *roomQueue {
	for {
		for len(host.ready) == 0 && len(host.parked) > 0 && host.retries < perHostRetries {
			host.unpark()
		}
		if len(host.ready) == 0 {
			return nil
		}
		to := host.ready[0]
		host.ready, to.scheduled = without(host.ready, 0), false
		if to.paused() || to.sending >= to.maxSending { // a timer or a response schedules it again
			continue
		}
		q := to.ready[0]
		to.ready, q.ready = without(to.ready, 0), false
		return q
	}
}

func (host *hostQueue) unpark() {
	q := host.parked[0]
	host.parked, q.parked = without(host.parked, 0), false
	q.wake()
}

func (all *queues) begin(q *roomQueue, a *attempt, now time.Time) {
	a.queue, a.began, a.successes, *a.slot = q, now, q.to.successes, a.Stamp
	q.to.sending++
	if a.background {
		q.to.host.retries++
	}
}

func (all *queues) end(a *attempt) {
	to := a.queue.to
	*a.slot = none
	to.sending--
	a.queue.wake()
	to.schedule()
	if a.queue.outage.skip || !a.queue.down && a.queue.behindHeld() { // after a wait for its turn, the later event could reach a route that has returned
		moveToFront(to.ready, a.queue)
		moveToFront(to.host.ready, to)
	}
	if !a.background {
		return
	}
	if to.host.retries--; len(to.host.parked) > 0 {
		to.host.unpark()
	}
}

func moveToFront[E comparable](list []E, e E) {
	if i := slices.Index(list, e); i > 0 {
		copy(list[1:i+1], list[:i])
		list[0] = e
	}
}
