package dispatch

import (
	"slices"
	"time"

	"github.com/fjord-media/fjord/http/internal/livekit/rooms"
	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/wire/livekit/lkpb"
)

const (
	// ResponseWait is how long a worker has to accept an offer.
	ResponseWait = 10 * time.Second
	// ClaimWait is how long its node then has to write the record. SDKs wait 7.5 s for the assignment.
	ClaimWait = 6 * time.Second
	offerLife = ResponseWait + ClaimWait + 2*time.Second
	// A worker is offered a dispatch again after a backoff between these.
	minBackoff, maxBackoff = 2 * time.Second, time.Minute
	// returnWait is how long a room that was lost with its node waits for its agents to reconnect.
	returnWait = 15 * time.Second
	// unservedAfter is when a dispatch without a worker is reported.
	unservedAfter = 5 * time.Second
)

// Offer asks a worker's node to offer a job, and to assign it if the dispatch still waits then.
type Offer struct {
	Node, Worker string
	Room         room.ID
	Job          string
	Dispatch     string
}

// wait is a dispatch that needs a job.
type wait struct {
	since    time.Time
	reported bool
	offer    Offer                 // the latest
	tried    map[string]timed[int] // by worker: the number of offers, and the end of the backoff
}

// Settle takes the end of an offer, and returns the rooms to visit. Whether it has led to a job is in the records.
func (d *Dispatcher) Settle(o Offer) []room.ID { return append(d.pool.settle(o), o.Room) }

func (v *visit) serve(d *lkpb.AgentDispatch) {
	pool, w := &v.d.pool, v.last.waiting[d.Id]
	first := !slices.ContainsFunc(v.Jobs, func(j Job) bool { return j.Dispatch == d.Id })
	returning := first && v.room.Attributes[rooms.RecreatedAttribute] != "" && d.State.Trigger != lkpb.AgentDispatchTrigger_ADT_DISPATCH_API
	// Every room has an unnamed dispatch, also in a cluster that uses no agents.
	if returning && v.adopt(d) || first && d.AgentName == "" && !pool.has(func(w Worker) bool { return w.serves(v.room.ID, "") }) {
		return
	}
	if w == nil {
		w = &wait{since: v.now, tried: map[string]timed[int]{}}
	}
	if v.next.waiting[d.Id] = w; pool.pending(w.offer) || returning && v.now.Sub(time.Unix(0, d.State.CreatedAt)) < returnWait {
		return
	}
	expire(w.tried, v.now.Add(-memoryLife))
	offer, found := pool.offer(v.room.ID, d, v.now, func(worker string) (failures int, ok bool) {
		for _, j := range v.Jobs {
			if j.Dispatch == d.Id && j.Worker == worker {
				failures++
			}
		}
		return failures + w.tried[worker].value, !v.now.Before(w.tried[worker].at)
	})
	if found {
		n := w.tried[offer.Worker].value
		w.offer, w.tried[offer.Worker] = offer, timed[int]{n + 1, v.now.Add(min(minBackoff<<min(n, 8), maxBackoff))}
		v.plan.Offers = append(v.plan.Offers, offer)
	} else if !w.reported && v.now.Sub(w.since) >= unservedAfter {
		w.reported, v.plan.Unserved = true, append(v.plan.Unserved, d.AgentName)
	}
}

// adopt makes a record for an agent whose job began in the room's previous life.
func (v *visit) adopt(d *lkpb.AgentDispatch) bool {
	for p := range rooms.Participants(v.room) {
		if !IsAgent(p.Identity) || slices.ContainsFunc(v.Jobs, func(j Job) bool { return j.Identity == p.Name() }) {
			continue
		}
		if profile, ok := p.Profile(); ok && profile.Attributes[NameAttribute] == d.AgentName {
			j := Job{ID: "AJ_" + v.d.pool.newID(), Dispatch: d.Id, Agent: d.AgentName, Identity: p.Name(), Started: v.now.UnixMilli()}
			v.set(&j, Running, "")
			v.Jobs = append(v.Jobs, j)
			return true
		}
	}
	return false
}
