package eventlog

import (
	"log/slog"
	"slices"
	"time"

	"github.com/fjord-media/fjord/internal/base/diskspace"
	"github.com/fjord-media/fjord/internal/rules/project"
)

// evictions counts the records that the size limit has removed.
type evictions struct {
	routine, essential int64
	until              int64 // Time of the newest
	// These are set by the first eviction of this process.
	earlier int64 // until, before that
	untilOf map[owner]int64
}

// Usage is the state of a log.
type Usage struct {
	Bytes                            int
	EvictedRoutine, EvictedEssential int64     // records, since the start
	EvictedUntil                     time.Time // when the newest evicted record was appended
	ExpiredUntil                     time.Time // records from before it may have expired
}

// Usage returns the current state.
func (l *Log) Usage() Usage {
	l.mu.Lock()
	defer l.mu.Unlock()
	e, expired := l.evictions, l.opts.Store.ExpiryTime().Add(-l.opts.Retention)
	if since := time.UnixMicro(l.since); l.self.Node == "" && since.After(expired) { // nothing has kept the earlier records
		expired = since
	}
	return Usage{l.index.size.all, e.routine, e.essential, time.UnixMicro(e.until), expired}
}

// Lag is statestore.Store.Lag, and 0 without a log.
func (l *Log) Lag() time.Duration {
	if l == nil {
		return 0
	}
	return l.opts.Store.Lag()
}

// OnDrop has fn called with the removed records whose webhooks this process still had to send.
// They have no Message.
func (l *Log) OnDrop(fn func([]Record)) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.onDrop = fn
}

// removal is one pass over the pages, oldest first. Its functions are called with mu held.
type removal struct {
	victims func(*page) slots
	enough  func() bool
	removed func(Record)
}

func (l *Log) expire() {
	horizon := l.opts.Store.ExpiryTime().Add(-l.opts.Retention).UnixMicro()
	l.remove(removal{
		victims: func(p *page) slots {
			if p.newest < horizon {
				return allSlots
			}
			return 0
		},
		enough: func() bool { return false }, removed: func(Record) {},
	})
}

// limit is the size limit at present, with the advice for a log that has reached it. On a nearly
// full disk the log keeps its size. A small one may still grow, because it has the webhooks that wait.
func (l *Log) limit() (bytes int, advice string) {
	if space := l.opts.Store.Space(); !space.Below(diskspace.Critical) {
		l.capped = 0
	} else if l.capped == 0 {
		l.capped = max(int(space.Limit(diskspace.Critical)/4), l.Usage().Bytes)
	}
	if l.capped > 0 && l.capped < l.opts.Limit {
		return l.capped, "free space on the disk of the state file"
	}
	return l.opts.Limit, "raise FJ_EVENT_LOG_SIZE"
}

// shrink enforces the size limit. It frees a twentieth more, so that it runs rarely. Only the projects
// that have the most lose records, and the rooms without a project count as one.
func (l *Log) shrink() {
	limit, advice := l.limit()
	if l.Usage().Bytes <= limit {
		return
	}
	size, count := &l.index.size, l.evictions.count
	fits := func() bool { return size.all <= limit-limit/20 }
	fair := l.fairSize(limit - limit/20)
	isLarge := func(o owner) bool { return l.index.sizeOf[o].all > fair }
	// Routine records keep a quarter, or a log that is full of old joins would hold none of them.
	hasSpareRoutine := func(o owner) bool { return isLarge(o) && l.index.sizeOf[o].routine > (fair+fair/19)/4 }
	evict := func(of func(owner) bool, kind func(*page) slots) {
		l.remove(removal{func(p *page) slots { return kind(p) & p.slotsOf(of) }, fits, count})
	}

	evict(hasSpareRoutine, func(p *page) slots { return p.routine &^ p.pending() })
	evict(hasSpareRoutine, func(p *page) slots { return p.routine })
	evict(isLarge, func(p *page) slots { return p.present &^ p.pending() })
	evict(isLarge, func(p *page) slots { return p.routine })
	evict(isLarge, func(p *page) slots { return p.present })
	u := l.Usage()
	l.problems.Log(slog.LevelWarn, advice, "The event log is full, and drops events before their retention ends; "+advice,
		"limit_mib", limit>>20, "track_and_metadata_events", u.EvictedRoutine, "other_events", u.EvictedEssential)
}

func (e *evictions) count(r Record) {
	if e.untilOf == nil {
		e.earlier, e.untilOf = e.until, map[owner]int64{}
	}
	of := ownerOf(project.Of(r.Room))
	e.until, e.untilOf[of] = max(e.until, r.Time), max(e.untilOf[of], r.Time)

	if r.Class == Routine {
		e.routine++
	} else {
		e.essential++
	}
}

func (l *Log) remove(pass removal) {
	pages := l.pagesByAge(func(p *page) bool { return !pass.enough() && pass.victims(p) != 0 })
	l.mu.Lock()
	onDrop := l.onDrop
	l.mu.Unlock()
	var undelivered []Record
	for _, p := range pages {
		undelivered = append(undelivered, l.removeFrom(p, pass)...)
	}
	if len(undelivered) > 0 {
		onDrop(undelivered)
	}
}

func (l *Log) removeFrom(p *page, pass removal) (undelivered []Record) {
	l.rewrite.Lock()
	defer l.rewrite.Unlock()
	if !l.beginRemoval(p, pass) {
		return nil
	}
	records := l.load(p, allSlots)
	l.mu.Lock()
	defer l.mu.Unlock()
	victims := pass.victims(p)
	records = slices.DeleteFunc(records, func(r Record) bool {
		if victims&r.slot() == 0 {
			return false
		}
		pass.removed(r)
		if p.pending()&p.claimed&r.slot() != 0 {
			r.Message, r.Detail = nil, nil
			undelivered = append(undelivered, r)
		}
		return true
	})
	l.index.setContent(p, contentOf(records))
	if len(records) == 0 {
		l.index.remove(p)
	}
	return undelivered
}

// beginRemoval reports whether the pass must remove records of a page. If so, the page takes no further records.
func (l *Log) beginRemoval(p *page, pass removal) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	enough := pass.enough() || pass.victims(p) == 0
	if !enough && l.isTail(p) {
		l.tail.endPage()
	}
	return !enough
}
