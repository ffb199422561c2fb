package dispatch

import (
	"cmp"
	"slices"
	"time"

	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/wire/livekit/lkpb"
)

const (
	// maxPending bounds one owner's open offers to a worker.
	maxPending = 16
	// A worker reports its load every few seconds. For loadDelay, each offer therefore counts as
	// offerLoad, or one worker would get a whole burst of rooms.
	offerLoad = 0.05
	loadDelay = 5 * time.Second
)

// pool has the workers of all nodes.
type pool struct {
	newID   func() string
	rosters map[string]timed[[]Worker] // by node
	usage   map[string]*usage          // by worker
}

type usage struct {
	pending map[string]timed[struct{}] // by job
	recent  []time.Time
	queue   []room.ID // that have met maxPending since the last prune
}

// set reports whether a worker has become available.
func (p *pool) set(node string, r Roster, now time.Time) (more bool) {
	available := map[string]bool{}
	for _, w := range p.rosters[node].value {
		available[w.ID] = !w.Full
	}
	for _, w := range r.Workers {
		if more = more || !w.Full && !available[w.ID]; p.usage[w.ID] == nil {
			p.usage[w.ID] = &usage{pending: map[string]timed[struct{}]{}}
		}
	}
	p.rosters[node] = timed[[]Worker]{r.Workers, now}
	return more
}

func (p *pool) prune(now time.Time) {
	expire(p.rosters, now.Add(-rosterLife))
	kept := map[string]*usage{}
	for _, roster := range p.rosters {
		for _, w := range roster.value {
			u := p.usage[w.ID]
			expire(u.pending, now.Add(-offerLife))
			u.recent = slices.DeleteFunc(u.recent, func(at time.Time) bool { return now.Sub(at) > loadDelay })
			kept[w.ID], u.queue = u, nil
		}
	}
	p.usage = kept
}

func (p *pool) has(match func(Worker) bool) bool {
	for _, roster := range p.rosters {
		if slices.ContainsFunc(roster.value, match) {
			return true
		}
	}
	return false
}

func (p *pool) pending(o Offer) (open bool) {
	if u := p.usage[o.Worker]; u != nil {
		_, open = u.pending[o.Job]
	}
	return open
}

// settle returns the room that is next for the worker, if any.
func (p *pool) settle(o Offer) (next []room.ID) {
	if u := p.usage[o.Worker]; u != nil {
		if delete(u.pending, o.Job); len(u.queue) > 0 {
			next, u.queue = []room.ID{u.queue[0]}, u.queue[1:]
		}
	}
	return next
}

// offer chooses the worker with the fewest failures for this dispatch, and then the least load.
func (p *pool) offer(id room.ID, d *lkpb.AgentDispatch, now time.Time, history func(worker string) (failures int, ok bool)) (Offer, bool) {
	type candidate struct {
		node, worker   string
		busy, failures int
		load           float32
	}
	var all []candidate
	for node, roster := range p.rosters {
		for _, w := range roster.value {
			if !w.serves(id, d.AgentName) || w.Deployment != d.Deployment || w.Full {
				continue
			}
			if failures, ok := history(w.ID); ok {
				u := p.usage[w.ID]
				all = append(all, candidate{node, w.ID, len(u.pending) / maxPending, failures, w.Load + offerLoad*float32(len(u.recent)+len(u.queue))})
			}
		}
	}
	if len(all) == 0 {
		return Offer{}, false
	}
	best := slices.MinFunc(all, func(a, b candidate) int {
		return cmp.Or(cmp.Compare(a.busy, b.busy), cmp.Compare(a.failures, b.failures), cmp.Compare(a.load, b.load), cmp.Compare(a.worker, b.worker))
	})
	u := p.usage[best.worker]
	if best.busy > 0 {
		u.queue = append(u.queue, id)
		return Offer{}, false
	}
	o := Offer{Node: best.node, Worker: best.worker, Room: id, Dispatch: d.Id, Job: "AJ_" + p.newID()}
	u.pending[o.Job], u.recent = timed[struct{}]{at: now}, append(u.recent, now)
	return o, true
}
