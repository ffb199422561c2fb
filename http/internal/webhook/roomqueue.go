package webhook

import (
	"slices"
	"time"

	"github.com/fjord-media/fjord/internal/events/eventlog"
	"github.com/fjord-media/fjord/internal/room"
)

// none marks a free slot.
var none eventlog.Stamp

type queueKey struct {
	room    room.ID
	ordered bool // LiveKit's format: an event is dropped where another would be set aside
}

// roomQueue refers to the events of one room for a URL. Their bodies stay in the event log, so an event
// that has not failed takes 24 bytes.
//
// Invariant: each event is in one of events, held and aside until it ends, also during its request.
type roomQueue struct {
	queueKey
	opts *Options
	to   *urlQueue
	life *roomLife

	events   []eventlog.Stamp // sorted
	held     failures         // they have failed, and still keep their place
	aside    failures         // they were refused again after a later event was accepted
	dueAside failures
	failed   map[eventlog.Stamp]*failure // held, aside, and those that have returned to events
	awaited  []awaited

	sending, retrying, retryingAside eventlog.Stamp // the requests for events, held and aside

	down          bool // the last attempt found the receiver down
	outage        outage
	round         *round
	roundAt       time.Time // of the next scheduled round
	refusedAt     time.Time // of the last refusal
	refusingSince time.Time // of the first refusal since the last outage
	checkCredit   time.Time // when the room has all its early retries again

	ready, parked bool // in to.ready, and in to.host.parked
	timer         *time.Timer
}

func age(s eventlog.Stamp) time.Duration { return time.Since(time.UnixMicro(s.Time)) }

func (q *roomQueue) search(s eventlog.Stamp) (int, bool) {
	return slices.BinarySearchFunc(q.events, s, eventlog.Stamp.Compare)
}

func (q *roomQueue) has(s eventlog.Stamp) bool {
	_, found := q.search(s)
	return found || q.failed[s] != nil
}

func (q *roomQueue) inFlight(s eventlog.Stamp) bool {
	return s == q.sending || s == q.retrying || s == q.retryingAside
}

func (q *roomQueue) idle() bool {
	return len(q.events)+len(q.failed)+len(q.awaited) == 0 && q.sending == none && q.retrying == none && q.retryingAside == none
}

func (q *roomQueue) failureOf(s eventlog.Stamp, id string) *failure {
	if q.failed == nil {
		q.failed = map[eventlog.Stamp]*failure{}
	}
	if q.failed[s] == nil {
		q.failed[s] = &failure{Stamp: s, id: id, since: time.Now()}
	}
	return q.failed[s]
}

// take removes an event from events and held.
func (q *roomQueue) take(f *failure) {
	if i, found := q.search(f.Stamp); found {
		q.events = without(q.events, i)
	}
	q.held.remove(f)
}

func (q *roomQueue) hold(f *failure) {
	if !q.held.has(f) {
		q.take(f)
		q.held.add(f)
	}
}

// requeue returns held events to the waiting ones.
func (q *roomQueue) requeue(which func(*failure) bool) {
	before := len(q.events)
	q.held = slices.DeleteFunc(q.held, func(f *failure) bool {
		if f.Stamp == q.retrying || !which(f) {
			return false
		}
		q.events = append(q.events, f.Stamp)
		return true
	})
	if len(q.events) > before {
		slices.SortFunc(q.events, eventlog.Stamp.Compare)
	}
}

// wake gives the queue a turn, at which it sends, sets its timer or ends.
func (q *roomQueue) wake() {
	if !q.ready && q.to.rooms[q.queueKey] == q {
		q.ready = true
		q.to.ready = append(q.to.ready, q)
		q.to.schedule()
	}
}

// mayRetryInBackground parks the queue if its host has too many scheduled retries in flight.
func (q *roomQueue) mayRetryInBackground() bool {
	host := q.to.host
	if host.retries < perHostRetries {
		return true
	}
	if !q.parked {
		q.parked = true
		host.parked = append(host.parked, q)
	}
	return false
}

// resume holds an event that an earlier process has seen refused, as if it had been since it happened.
// Its room gets one retry at once.
func (q *roomQueue) resume(s eventlog.Stamp, id string, outlives bool) {
	f, now := q.failureOf(s, id), time.Now()
	f.since, f.last, f.refusals, f.status, f.outlives = time.UnixMicro(s.Time), now, 1, unknownStatus, outlives
	if !f.young(now) {
		f.refusals = earlyAttempts - checkBurst
	}
	f.forced = len(q.held) == 0
	q.hold(f)
	if f.forced {
		q.roundAt = now
	}
}
