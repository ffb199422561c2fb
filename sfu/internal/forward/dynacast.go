package forward

import (
	"strings"
	"time"
)

const (
	// dynacastLinger is how long a layer keeps running after its last subscriber.
	dynacastLinger = int64(3 * time.Second)
	// dynacastStart is how long a new track without subscribers runs all layers. That lets the
	// publisher find its bandwidth before the first subscriber arrives.
	dynacastStart = int64(7 * time.Second)
)

// rids are the simulcast layers, by rank.
const (
	rids    = "lmh"
	topRank = len(rids) - 1
)

// rankOf counts an unknown name as the top layer.
func rankOf(rid string) int {
	if rank := strings.Index(rids, rid); len(rid) == 1 && rank >= 0 {
		return rank
	}
	return topRank
}

func ridOf(rank int) string { return rids[rank : rank+1] }

// modest is a Sink that may not need the top layer. All other sinks do.
type modest interface{ highestRank() int }

func (d *downTrack) highestRank() int { return int(d.rank.Load()) }

func (e *Export) highestRank() int { return int(e.rank.Load()) }

// highestRank is the highest layer that a subscriber targets. The lowest layer always runs, so
// that a new subscriber gets its first frame at once.
func (t *Track) highestRank() int { return max(t.wantedRank(), 0) }

// wantedRank is none while the track has no subscribers, or only ones that have paused it.
func (t *Track) wantedRank() (rank int) {
	rank = none
	for _, s := range *t.subs.Load() {
		m, ok := s.(modest)
		if !ok {
			return topRank
		}
		if rank = max(rank, m.highestRank()); rank == topRank {
			break
		}
	}
	return rank
}

// dynacast decides which simulcast layers a publisher can stop. The zero value runs all of them.
type dynacast struct {
	stopped    int // how many of the highest layers
	since      int64
	subscribed bool
	until      [len(rids)]int64
}

// update takes the highest layer that is wanted now, and returns the highest one to send.
func (c *dynacast) update(wanted int, subscribed bool, now int64) (rank int) {
	if c.since == 0 {
		c.since, c.until[topRank] = now, now+dynacastLinger
	}
	if c.subscribed = c.subscribed || subscribed; !c.subscribed && now-c.since < dynacastStart {
		wanted = topRank
	}
	c.keep(wanted, now)
	rank = c.running(now)
	c.stopped = topRank - rank
	return rank
}

func (c *dynacast) keep(rank int, now int64) {
	if rank != none {
		c.until[rank] = now + dynacastLinger
	}
}

// running is the highest layer that was wanted recently, or none.
func (c *dynacast) running(now int64) (rank int) {
	rank = topRank
	for rank != none && now >= c.until[rank] {
		rank--
	}
	return rank
}

// followSubscribers notifies the publisher when the highest wanted layer changes. It runs on the
// publisher's media goroutine.
func (u *UpTrack) followSubscribers(t *Track, now int64) {
	before := topRank - u.dynacast.stopped
	rank := u.dynacast.update(t.highestRank(), len(*t.subs.Load()) > 0, now)
	if rank == before {
		return
	}
	for _, v := range t.variants {
		v.expected = v.expected || rankOf(v.rid) > before && rankOf(v.rid) <= rank
	}
	u.link.emit(LayersWanted{Track: t, Highest: ridOf(rank)})
}
