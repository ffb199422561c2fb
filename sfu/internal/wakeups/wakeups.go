// Package wakeups says when a room wakes its sessions. Each wakeup costs a write, however many notices
// the session has, so a busy room does that in batches. In all results, the zero time means at once.
package wakeups

import (
	"time"

	"github.com/fjord-media/fjord/internal/budget"
)

// pace is a limit on the wakeups for one kind of notices, and the longest wait that it may cause.
type pace struct {
	budget.Limit
	longest time.Duration
}

var (
	// An application may wait for a message, whereas a change of a participant is only shown.
	messagePace   = pace{budget.Limit{Rate: 2000, Burst: 1000}, 500 * time.Millisecond}
	publisherPace = pace{budget.Limit{Rate: 100, Burst: 150}, 500 * time.Millisecond}
	// A participant without tracks is only a name in a list. LiveKit delays its changes by up to 3 s.
	listenerPace = pace{budget.Limit{Rate: 60, Burst: 150}, 2 * time.Second}
	// Lossy packets carry what is soon outdated, such as the positions of pointers.
	packetPace = pace{messagePace.Limit, 100 * time.Millisecond}
	lossyPace  = pace{messagePace.Limit, 50 * time.Millisecond}
)

// lossyMemory is how long after a lossy packet all packets of its room have lossyPace.
const lossyMemory = 10 * time.Second

// joinDelay is short enough for a name that appears on a screen.
const joinDelay = 100 * time.Millisecond

// Notices is the state of one room. Its methods return when a notice to some receivers is due.
type Notices struct{ publishers, listeners, messages batch }

// OfMessage is for a message to all.
func (b *Notices) OfMessage(receivers int) time.Time { return b.messages.next(messagePace, receivers) }

// OfChange is for the update or the leave of a participant that has tracks or not.
func (b *Notices) OfChange(publishes bool, receivers int) time.Time {
	if publishes {
		return b.publishers.next(publisherPace, receivers)
	}
	return b.listeners.next(listenerPace, receivers)
}

// OfJoin always waits, because the participant's tracks usually follow.
func (b *Notices) OfJoin(receivers int) time.Time {
	if due := b.OfChange(false, receivers); time.Until(due) > joinDelay {
		return due
	}
	return time.Now().Add(joinDelay)
}

// batch is the next time at which a room wakes its sessions for one kind of notices.
type batch struct {
	wakes budget.Bucket
	due   time.Time
}

// next charges each batch once, for all its receivers.
func (b *batch) next(p pace, receivers int) time.Time {
	now := time.Now()
	if !now.Before(b.due) {
		b.due = now.Add(b.wakes.Delay(p.Limit, now))
		b.wakes.Charge(p.Limit, min(receivers, int(p.longest.Seconds()*float64(p.Rate))), now)
	}
	return b.dueAfter(now)
}

func (b *batch) dueAfter(now time.Time) time.Time {
	if b.due.Equal(now) {
		return time.Time{}
	}
	return b.due
}

// Packets is the state of one room's data packets, which may each have other receivers.
type Packets struct{ batch }

// Next is called for each session that gets a packet and is not waiting yet. It returns when that is due.
func (b *Packets) Next(lastLossy time.Time) time.Time {
	now, p := time.Now(), packetPace
	if now.Sub(lastLossy) < lossyMemory {
		p = lossyPace
	}
	delay := b.wakes.Delay(p.Limit, now)
	if delay < p.longest {
		b.wakes.Charge(p.Limit, 1, now)
	}
	if !now.Before(b.due) {
		b.due = now.Add(min(delay, p.longest))
	}
	return b.dueAfter(now)
}
