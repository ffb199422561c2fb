package webhook

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"time"

	"github.com/fjord-media/fjord/internal/run"
	"github.com/fjord-media/fjord/room"
)

// Limits of deliveries.
const (
	maxTries  = 5
	perURL    = 16       // requests at once
	perHost   = 64       // the same, of all URLs of a host
	maxMemory = 64 << 20 // bytes of all events that wait
	overhead  = 512      // bytes that an event takes beside its body, with what leads to it
)

// hostQueue takes turns between the URLs of one host.
type hostQueue struct {
	urls    int         // that have events
	ready   []*urlQueue // those that may send now
	workers int         // goroutines
}

// urlQueue has the events for one URL. It lasts while there are any.
type urlQueue struct {
	url         string
	host        *hostQueue
	rooms       map[room.ID]*roomQueue
	ready       []*roomQueue // those whose first event may be sent now
	scheduled   bool         // in host.ready
	sending     int          // requests
	bytes       int          // of all events
	maxSending  int          // requests at once: one after the receiver asked for a pause, one more after each success
	pausedUntil time.Time    // the end of that pause
	unreachable bool         // the last event was given up: new ones get one attempt
}

// roomQueue has the events of one room for a URL, at least one. Only the
// first is ever being sent, which keeps their order.
type roomQueue struct {
	to     *urlQueue
	room   room.ID
	events []queued
}

// queued is an event that waits.
type queued struct {
	id        string // the same at each attempt; "": none is sent
	body      []byte
	since     time.Time
	triesLeft int // 0: not attempted yet
	withdrawn <-chan struct{}
	done      func()
}

func (e queued) size() int { return len(e.body) + overhead }

// queue takes an event unless too much waits. The backlog of one URL may
// not exceed the memory that is still free, so that a silent receiver never takes all; the
// end of a room may have twice that, because a backend acts on it.
func (w *Sender) queue(hook room.Webhook, withdrawn <-chan struct{}, done func()) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	event := queued{id: hook.ID, body: hook.Body, since: time.Now(), withdrawn: withdrawn, done: done}
	to, left := w.urls[hook.URL], maxMemory-w.bytes-event.size()
	if hook.Final {
		left *= 2
	}
	if w.closed || left < 0 || to != nil && to.bytes > left {
		return false
	}
	if to == nil {
		to = w.open(hook.URL)
	}
	q := to.rooms[hook.Room]
	if q == nil {
		q = &roomQueue{to: to, room: hook.Room}
		to.rooms[q.room] = q
		to.ready = append(to.ready, q)
	}
	q.events = append(q.events, event)
	w.waiting++
	w.bytes += event.size()
	to.bytes += event.size()
	w.schedule(to)
	w.startWorker(to.host)
	return true
}

// open begins the queues of a URL. The caller holds mu.
func (w *Sender) open(url string) *urlQueue {
	name := originOf(url)
	host := w.hosts[name]
	if host == nil {
		host = &hostQueue{}
		w.hosts[name] = host
	}
	host.urls++
	to := &urlQueue{url: url, host: host, maxSending: perURL, rooms: map[room.ID]*roomQueue{}}
	w.urls[url] = to
	return to
}

func (to *urlQueue) paused() bool { return time.Now().Before(to.pausedUntil) }

// schedule lets a URL take its turn when it may send. The caller holds mu.
func (w *Sender) schedule(to *urlQueue) {
	if to.scheduled || len(to.ready) == 0 || to.sending >= to.maxSending || to.paused() {
		return
	}
	to.scheduled = true
	to.host.ready = append(to.host.ready, to)
}

// startWorker starts a sender when there is something to send. The caller holds mu.
func (w *Sender) startWorker(host *hostQueue) {
	if len(host.ready) > 0 && host.workers < perHost && w.group.Go("sender", func(ctx context.Context) error { return w.send(ctx, host) }) {
		host.workers++
	}
}

// send makes one request after the other until no URL of the host has more.
func (w *Sender) send(ctx context.Context, host *hostQueue) error {
	for ctx.Err() == nil {
		q, event := w.next(host)
		if q == nil {
			return nil
		}
		select {
		case <-event.withdrawn:
			w.skip(q)
			continue
		default:
		}
		err := w.post(ctx, q.to.url, event)
		if err != nil && ctx.Err() != nil {
			return nil // it was cut off, and still waits
		}
		if !w.finish(q, err) {
			continue
		}
		event.done()
		if err != nil {
			w.Logger.Warn("Sending notification through webhook fails", slog.String("url", originOf(q.to.url)), slog.Any("error", err))
		}
	}
	return nil
}

// next is the first event of the next room; nil when there is none, and the
// sender ends.
func (w *Sender) next(host *hostQueue) (*roomQueue, queued) {
	w.mu.Lock()
	defer w.mu.Unlock()
	var to *urlQueue
	for to == nil || to.paused() { // those wake up later
		if len(host.ready) == 0 {
			host.workers--
			return nil, queued{}
		}
		to = host.ready[0]
		host.ready[0], host.ready = nil, host.ready[1:]
		to.scheduled = false
	}
	q := to.ready[0]
	to.ready[0], to.ready = nil, to.ready[1:]
	to.sending++
	w.schedule(to)
	w.startWorker(host)
	event := &q.events[0]
	if event.triesLeft == 0 {
		event.triesLeft = maxTries
		if to.unreachable {
			event.triesLeft = 1
		}
	}
	return q, *event
}

// skip removes a withdrawn event without sending or counting it.
func (w *Sender) skip(q *roomQueue) {
	w.mu.Lock()
	defer w.mu.Unlock()
	q.to.sending--
	w.remove(q)
	w.schedule(q.to)
}

// finish takes the outcome of a request. It reports true when the event is
// done with, and false when it is tried again later; other rooms go on meanwhile.
// What may be sent next is left to the sender that asks.
func (w *Sender) finish(q *roomQueue, err error) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	to, event := q.to, &q.events[0]
	to.sending--
	defer w.schedule(to)
	var busy *busyError
	asked := errors.As(err, &busy) && busy.wait > 0
	if asked {
		w.pause(to, busy.wait)
		if to.unreachable { // it is there again
			to.unreachable, event.triesLeft = false, maxTries
		}
	}
	if event.triesLeft--; err != nil && event.triesLeft > 0 && !errors.Is(err, errRefused) {
		w.counts.Retried.Add(1)
		if asked {
			to.ready = slices.Insert(to.ready, 0, q) // before those that have not been tried
		} else {
			run.Timer(w.Backoff<<(maxTries-1-event.triesLeft), run.LogPanic, func() { w.retry(q) })
		}
		return false
	}
	if err == nil {
		to.maxSending = min(to.maxSending+1, perURL)
		w.counts.Delivered.Add(1)
	} else {
		w.counts.Failed.Add(1)
	}
	to.unreachable = err != nil && !errors.Is(err, errRefused) // permanent errors don't make the receiver unreachable
	w.remove(q)
	return true
}

// pause has a URL send nothing for a while, and then one event first: all rooms'
// at once would be refused again. The caller holds mu.
func (w *Sender) pause(to *urlQueue, wait time.Duration) {
	to.maxSending = 1
	if until := time.Now().Add(wait); until.After(to.pausedUntil) {
		to.pausedUntil = until
	}
	run.Timer(wait, run.LogPanic, func() {
		w.mu.Lock()
		defer w.mu.Unlock()
		w.schedule(to)
		w.startWorker(to.host)
	})
}

// retry lets a room send after a pause.
func (w *Sender) retry(q *roomQueue) {
	w.mu.Lock()
	defer w.mu.Unlock()
	q.to.ready = append(q.to.ready, q)
	w.schedule(q.to)
	w.startWorker(q.to.host)
}

// remove takes out the first event of a room, and what is empty then. The caller
// holds mu.
func (w *Sender) remove(q *roomQueue) {
	to, size := q.to, q.events[0].size()
	w.waiting--
	w.bytes -= size
	to.bytes -= size
	q.events[0], q.events = queued{}, q.events[1:]
	if len(q.events) > 0 {
		to.ready = append(to.ready, q)
	} else if delete(to.rooms, q.room); len(to.rooms) == 0 {
		delete(w.urls, to.url)
		if to.host.urls--; to.host.urls == 0 {
			delete(w.hosts, originOf(to.url))
		}
	}
	select {
	case w.settled <- struct{}{}:
	default:
	}
}
