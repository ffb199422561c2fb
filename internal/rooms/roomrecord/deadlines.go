package roomrecord

import (
	"cmp"
	"container/heap"
	"iter"
	"time"
)

// With more than manyDeadlines, a room takes those of a deadlineGap together. Each Tick ends with a write to the disk.
const (
	manyDeadlines = 100
	deadlineGap   = time.Second
)

// deadlines is a heap of peers, so that a Tick reads only those that are due. A peer is in at most one.
// Its time is never later than its real deadline, which the reader checks.
type deadlines []*PeerState

// deadline is a peer's place in deadlines.
type deadline struct {
	due  time.Time
	slot int // its index plus one; 0: none
}

func (d deadlines) Len() int { return len(d) }

func (d deadlines) Less(i, j int) bool {
	return cmp.Or(d[i].due.Compare(d[j].due), byAge(d[i], d[j])) < 0
}

func (d deadlines) Swap(i, j int) {
	d[i], d[j] = d[j], d[i]
	d[i].slot, d[j].slot = i+1, j+1
}

func (d *deadlines) Push(x any) {
	if p, ok := x.(*PeerState); ok {
		*d = append(*d, p)
		p.slot = len(*d)
	}
}

func (d *deadlines) Pop() any {
	last := len(*d) - 1
	p := (*d)[last]
	(*d)[last], *d, p.slot = nil, (*d)[:last], 0
	return p
}

func (d *deadlines) set(p *PeerState, at time.Time) {
	d.remove(p)
	p.due = at
	heap.Push(d, p)
}

func (d *deadlines) remove(p *PeerState) {
	if p.slot != 0 {
		heap.Remove(d, p.slot-1)
	}
}

// takeDue removes and yields the peers that are due. The caller may set later times meanwhile.
func (d *deadlines) takeDue(now time.Time) iter.Seq[*PeerState] {
	return func(yield func(*PeerState) bool) {
		for len(*d) > 0 && !now.Before((*d)[0].due) {
			p := (*d)[0]
			d.remove(p)
			if !yield(p) {
				return
			}
		}
	}
}

// wakeFor plans the Tick for the first of some deadlines.
func (e *Edit) wakeFor(d deadlines) {
	if len(d) == 0 {
		return
	}

	at := d[0].due
	if earliest := e.Now.Add(deadlineGap); len(d) > manyDeadlines && at.Before(earliest) {
		at = earliest
	}
	e.wake(at)
}
