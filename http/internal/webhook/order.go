package webhook

import (
	"net/http"
	"slices"
	"time"

	"github.com/fjord-media/fjord/internal/events/eventlog"
)

// This file decides which event of a room is sent next. The rule: the oldest event goes first, and the
// next one may pass it if the receiver refuses it.
//
// A refusal of one event looks like a deploy that refuses all, until the receiver accepts something.
// Until then a refused event is held: it keeps its place, and is retried before each new event.
// So after a receiver has refused everything, each room's events arrive in order. A single one can still
// arrive early, which a receiver avoids by responding with 503.

const (
	// refusalWait and serverErrorWait bound how long held events delay a new one.
	refusalWait     = 900 * time.Millisecond
	serverErrorWait = 12 * time.Second
	// recoveryWait is how long new events wait for the held ones after a success.
	recoveryWait = 700 * time.Millisecond
	// serverErrorRetries is how long an event is retried after a 500 before any other passes it.
	serverErrorRetries = 9 * time.Second
	// checkSpacing lets a burst of new events share one early retry. The rest of refusalWait is for its response.
	checkSpacing = 500 * time.Millisecond
	// A room has checkBurst early retries at once, and gains one per checkPeriod.
	checkBurst  = 4
	checkPeriod = 12 * time.Second
)

// round is one pass over the held events, oldest first.
type round struct {
	began      time.Time      // of its first request, or of the last response with a new status
	tried      eventlog.Stamp // the last event
	statuses   []int          // with which the receiver has refused them
	scheduled  bool           // no new event has caused it
	recovering bool           // it follows a success, and has only the events that were passed
}

// attempt is a request for an event.
type attempt struct {
	eventlog.Stamp
	queue      *roomQueue
	slot       *eventlog.Stamp // of the queue, which it occupies
	background bool            // it counts towards perHostRetries
	began      time.Time
	successes  int // of the URL, by then
}

// choose returns the next request, if one may begin now. A room has up to three at once, so that a slow
// retry delays no new event.
func (q *roomQueue) choose(now time.Time) *attempt {
	if q.retrying == none && q.sending == none {
		if f := q.nextHeld(now); f != nil {
			return &attempt{Stamp: f.Stamp, slot: &q.retrying, background: q.round != nil && q.round.scheduled}
		}
	}
	if at, ok := q.passAt(now); ok && !at.After(now) {
		q.outage.skip = false
		return &attempt{Stamp: q.events[0], slot: &q.sending}
	}
	if q.retryingAside == none && len(q.dueAside) > 0 && q.mayRetryInBackground() {
		f := q.dueAside[0]
		q.dueAside.remove(f)
		return &attempt{Stamp: f.Stamp, slot: &q.retryingAside, background: true}
	}
	return nil
}

// wakeAt is when choose may have another result, although no request has ended. Zero: never.
func (q *roomQueue) wakeAt(now time.Time) (first time.Time) {
	pass, _ := q.passAt(now)
	check, _ := q.checkAt(now)
	times := []time.Time{pass, check}
	if len(q.held) > 0 {
		times = append(times, q.roundAt, q.outage.retryAt)
	}
	if len(q.awaited) > 0 {
		times = append(times, now.Add(awaitPoll))
	}
	for _, t := range times {
		if t.After(now) && (first.IsZero() || t.Before(first)) {
			first = t
		}
	}
	return first
}

// nextHeld returns the held event to retry now, or nil.
func (q *roomQueue) nextHeld(now time.Time) (f *failure) {
	if len(q.held) == 0 {
		q.round, q.roundAt, q.down = nil, time.Time{}, false
		return nil
	}
	if q.down = q.down && slices.ContainsFunc(q.held, func(f *failure) bool { return f.down }); q.down {
		return q.nextInOutage(now)
	}
	if q.round != nil {
		if f = q.nextInRound(now); f == nil {
			q.round = nil
		}
	}
	if at, ok := q.checkAt(now); ok && !at.After(now) {
		f, q.round = q.oldestEligible(now), &round{}
		q.checkCredit = later(q.checkCredit, now).Add(checkPeriod)
	}
	if f == nil && !q.roundAt.IsZero() && !q.roundAt.After(now) && q.mayRetryInBackground() {
		q.roundAt = time.Time{}
		if f = q.oldestEligible(now); f != nil && f.young(now) && !q.isDue(f, now) {
			f = nil
		}
		if f != nil {
			q.round = &round{scheduled: true}
		}
	}
	if f == nil {
		q.planRound(now)
		return nil
	}
	if q.round.tried = f.Stamp; q.round.began.IsZero() {
		q.round.began = now
	}
	return f
}

func (q *roomQueue) nextInOutage(now time.Time) *failure {
	if q.outage.skip && len(q.events) > 0 || q.outage.retryAt.After(now) {
		return nil
	}
	q.outage.skip = false
	f := q.held[slices.IndexFunc(q.held, func(f *failure) bool { return f.down || !f.stuck && f.refusals < earlyAttempts })]
	if expired := age(f.Stamp) > q.opts.RetryFor; !expired && !q.to.host.admitsRetry(q.opts.Backoff) {
		q.outage.backOff(now, q.opts.Backoff)
		return nil
	}
	q.round = &round{began: now, tried: f.Stamp}
	return f
}

// nextInRound skips the events that were refused with a status that the receiver still returns. They
// would arrive out of order if it recovered just then, so they wait until the room is quiet.
func (q *roomQueue) nextInRound(now time.Time) *failure {
	if q.held[0].passed {
		return q.held[0]
	}
	if q.round.tried == none || q.round.recovering {
		return nil
	}
	sweep := q.round.scheduled && !q.held[len(q.held)-1].young(now)
	for _, f := range q.held[q.held.before(q.round.tried):] {
		changed := !slices.Contains(q.round.statuses, f.status)
		if f.Stamp != q.round.tried && (changed && q.eligible(f, now) || (sweep || f.forced) && q.isDue(f, now)) {
			return f
		}
	}
	return nil
}

// noteStatus takes the response to the retry of a held event.
func (q *roomQueue) noteStatus(f *failure, status int, now time.Time) {
	switch {
	case f.status == unknownStatus: // assume it for the others too, or a restart would retry them all
		for _, other := range q.held {
			if other.status == unknownStatus {
				other.status = status
			}
		}
	case f.status != status && q.round != nil: // the receiver has changed, so it may accept the next one
		q.round.began = now
	}
}

// planRound sets the time of the next scheduled round, unless an earlier one is planned.
func (q *roomQueue) planRound(now time.Time) {
	oldest, newest := q.held[0], q.held[len(q.held)-1]
	at := newest.due(q.opts)
	if newest.young(now) {
		at = now.Add(deployBackoff * q.opts.Backoff)
	}
	for _, t := range [...]time.Time{oldest.due(q.opts), q.roundAt} {
		if !t.IsZero() && t.Before(at) {
			at = t
		}
	}
	if q.roundAt.IsZero() || at.After(now) {
		q.roundAt = later(at, now.Add(time.Millisecond))
	}
}

func (q *roomQueue) isDue(f *failure, now time.Time) bool { return !f.due(q.opts).After(now) }

// eligible bounds the attempts of an event. LiveKit's format has no bound, because a new event that is
// accepted first ends all held ones.
func (q *roomQueue) eligible(f *failure, now time.Time) bool {
	return f.refusals < earlyAttempts || q.ordered || q.isDue(f, now)
}

// oldestEligible does not look beyond an event that may be waiting for the end of a deploy.
func (q *roomQueue) oldestEligible(now time.Time) *failure {
	for _, f := range q.held {
		if q.eligible(f, now) {
			return f
		}
		if f.young(now) {
			break
		}
	}
	return nil
}

func (q *roomQueue) behindHeld() bool { return len(q.events) > 0 && q.held.before(q.events[0]) > 0 }

func (q *roomQueue) afterServerError() bool {
	f := q.held[q.held.before(q.events[0])-1]
	return f.status == http.StatusInternalServerError && !f.passed
}

// deadline is when the next event passes the held ones at the latest. It counts from that event's
// arrival, so that the waits for several refused events do not add up.
func (q *roomQueue) deadline() time.Time {
	arrival := time.UnixMicro(q.events[0].Time)
	if q.afterServerError() {
		return later(arrival, q.refusingSince).Add(serverErrorWait)
	}
	return arrival.Add(refusalWait)
}

// checkAt is when to retry the oldest held event for the sake of the next one. It reports false if that
// one may pass at once, because the receiver has just refused an event or the room has no early retry left.
func (q *roomQueue) checkAt(now time.Time) (time.Time, bool) {
	if q.down || q.round != nil || !q.behindHeld() {
		return time.Time{}, false
	}
	f := q.oldestEligible(now)
	if f == nil {
		return time.Time{}, false
	}
	if q.refusedAt.UnixMicro() >= q.events[0].Time {
		// An event that waits for its deadline gets a retry then, because the receiver may have recovered.
		return q.deadline(), q.afterServerError() && q.refusedAt.Sub(q.held[0].since) < serverErrorRetries && q.refusedAt.Before(q.deadline())
	}
	at := q.refusedAt.Add(checkSpacing)
	if q.ordered {
		q.checkCredit = time.Time{}
	}
	at = later(at, q.checkCredit.Add(-(checkBurst-1)*checkPeriod))
	return at, at.Before(later(q.deadline(), now))
}

// passAt is when the next waiting event may be sent. It reports false if that depends on a response.
func (q *roomQueue) passAt(now time.Time) (at time.Time, ok bool) {
	switch {
	case len(q.events) == 0, q.sending != none, q.ordered && q.retrying != none, q.awaitsOlder():
		return at, false
	case !q.behindHeld():
		return at, true
	case q.down:
		return at, q.outage.skip
	case q.retrying != none && q.round != nil && q.round.recovering:
		return q.round.began.Add(recoveryWait), true
	case q.retrying != none && q.round != nil:
		return later(q.deadline(), q.round.began.Add(refusalWait-checkSpacing)), true
	}
	if _, check := q.checkAt(now); check {
		return q.deadline(), true
	}
	return at, true
}

func later(a, b time.Time) time.Time {
	if a.After(b) {
		return a
	}
	return b
}
