package replica

import (
	"container/heap"
	"slices"
	"time"
)

// schedule decides which rooms a Tick visits, so that idle rooms cost nothing.
type schedule struct {
	order    []*state // all rooms, in an order that a simulation can replay
	timers   timers
	scan     []*state // the rest of a pass over all rooms
	rescanAt time.Time
}

// slot is a room's place in the schedule.
type slot struct {
	position int // in order; -1: the room is forgotten
	timer    int // index in timers, plus one; 0: none
	due      time.Time
}

// timers is a heap.Interface.
type timers []*state

func (t timers) Len() int { return len(t) }

func (t timers) Less(i, j int) bool { return t[i].due.Before(t[j].due) }

func (t timers) Swap(i, j int) {
	t[i], t[j] = t[j], t[i]
	t[i].timer, t[j].timer = i+1, j+1
}

func (t *timers) Push(x any) {
	if s, ok := x.(*state); ok {
		*t = append(*t, s)
		s.timer = len(*t)
	}
}

func (t *timers) Pop() any {
	last := len(*t) - 1
	s := (*t)[last]
	(*t)[last], *t, s.timer = nil, (*t)[:last], 0
	return s
}

// wake has the first Tick at or after a time visit a room, unless an earlier visit is planned.
func (q *schedule) wake(s *state, at time.Time) {
	switch {
	case s.timer == 0:
		s.due = at
		heap.Push(&q.timers, s)
	case at.Before(s.due):
		s.due = at
		heap.Fix(&q.timers, s.timer-1)
	}
}

// Rescan has the next Ticks visit all rooms. Rooms with calls on this node come first.
func (q *schedule) Rescan() { q.rescanAt = time.Time{} }

func (q *schedule) beginScan(now time.Time) {
	q.rescanAt, q.scan = now.Add(rescanPeriod), slices.Clone(q.order)
	for _, s := range q.order {
		if len(s.seated) > 0 {
			q.wake(s, now)
		}
	}
}

// next returns a room to visit, or nil.
func (q *schedule) next(now time.Time) *state {
	for {
		var s *state
		switch {
		case len(q.timers) > 0 && !q.timers[0].due.After(now):
			s, _ = heap.Pop(&q.timers).(*state)
		case len(q.scan) > 0:
			s, q.scan = q.scan[0], q.scan[1:]
		default:
			q.scan = nil
			return nil
		}
		if s.position >= 0 {
			return s
		}
	}
}
