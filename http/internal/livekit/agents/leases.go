package agents

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/fjord-media/fjord/http/internal/livekit/dispatch"
	"github.com/fjord-media/fjord/internal/base/run"
	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/rules/project"
	"github.com/fjord-media/fjord/internal/state/nodes"
	"github.com/fjord-media/fjord/internal/state/sharedrecord"
)

const (
	// A lease is renewed within two periods, so it outlasts its job by 20 minutes. The job's tokens last 10.
	leaseLife   = 30 * time.Minute
	renewPeriod = 5 * time.Minute
	// endDelay is how long after a room's end its leases may not show that yet.
	endDelay = time.Second
	// endRetry is the wait before a node asks again whether a room with leases has a successor.
	endRetry = 250 * time.Millisecond
	// endsAtOnce bounds the ended rooms about which a node asks the others.
	endsAtOnce = 64
)

// lease binds a job to one life of its room, in the format agent-lease-1. It is no attribute of the room,
// because it is needed when that has ended.
type lease struct {
	Job      string  `json:"job"`
	Agent    string  `json:"agent,omitempty"`
	Identity string  `json:"identity"`
	Room     room.ID `json:"room"`
	Life     int64   `json:"life,string"`
	Renewed  int64   `json:"renewed"` // in Unix milliseconds
	// Ended stays false for a room that is lost with its node, until a successor of that room ends.
	Ended bool `json:"ended,omitempty"`
}

// ID implements sharedrecord.Record.
func (l lease) ID() string { return l.Job }

// Group implements sharedrecord.Record.
func (l lease) Group() string { return string(l.Room) }

// Merged implements sharedrecord.Record.
func (l lease) Merged(other lease) lease {
	l.Renewed, l.Ended = max(l.Renewed, other.Renewed), l.Ended || other.Ended
	return l
}

// Expired implements sharedrecord.Record.
func (l lease) Expired(now time.Time) bool { return now.Sub(time.UnixMilli(l.Renewed)) > leaseLife }

func (l lease) termination() termination {
	return termination{Job: l.Job, Agent: l.Agent, Project: project.Of(l.Room)}
}

// isNeededIn also finds a job that a successor of its room has adopted, which has another id and no worker.
func (l lease) isNeededIn(r room.Room) bool {
	return slices.ContainsFunc(dispatch.Read(r).Jobs, func(j dispatch.Job) bool {
		isAdopted := j.Worker == "" && j.Identity == l.Identity
		return (j.ID == l.Job || isAdopted) && !j.State.Final()
	})
}

// leases ends the jobs of ended rooms. Every node has all records, and stores them.
type leases struct {
	s       *Service
	records *sharedrecord.Set[lease]
	wake    signal

	mu    sync.Mutex
	ended map[room.ID]string // the rooms whose leases are yet to be ended, with their last owners
}

// grant precedes the claim of a job. Either the claim then finds that the room has ended, or the room's end finds the lease.
func (ls *leases) grant(l lease) {
	ls.renew(l)
	ls.send()
}

func (ls *leases) renew(l lease) {
	l.Renewed = time.Now().UnixMilli()
	ls.records.Put(l)
}

// send does not wait, because a slow node must delay no job.
func (ls *leases) send() {
	ls.s.group.GoOwned("agent leases", nil, func(ctx context.Context) error {
		ls.records.Send(ctx)
		return nil
	})
}

// RoomEnded takes a room that has ended other than with its node, and the name of that node. It does not block.
func (s *Service) RoomEnded(id room.ID, owner string) {
	if s.keys.InUse() {
		s.leases.noteEnd(id, owner)
		s.leases.wake.raise()
	}
}

// CheckJob is for the token of a job whose room is gone. It returns room.ErrNotFound if that has ended other than with
// its node. Otherwise the job may continue in a successor. s may be nil.
func (s *Service) CheckJob(ctx context.Context, id room.ID, job string) error {
	if s == nil {
		return nil
	}

	wanted := sharedrecord.Selection{ID: job, Group: string(id)}
	if s.leases.hasEnded(wanted) {
		return room.ErrNotFound
	}

	if run.Sleep(ctx, endDelay) {
		s.leases.records.Refresh(ctx, wanted) // a node that does not respond may be the one that was lost
	}
	if s.leases.hasEnded(wanted) {
		return room.ErrNotFound
	}
	return ctx.Err()
}

func (ls *leases) hasEnded(wanted sharedrecord.Selection) bool {
	return slices.ContainsFunc(ls.records.Local(wanted), func(l lease) bool { return l.Ended })
}

// terminateEnded is for a worker that has reconnected, and may have missed the termination of its jobs.
func (ls *leases) terminateEnded(w *worker, jobs []string) {
	for _, job := range jobs {
		if job == "" { // it would select all
			continue
		}
		for _, l := range ls.records.Local(sharedrecord.Selection{ID: job}) {
			if l.Ended {
				w.terminate(l.termination())
			}
		}
	}
}

func (ls *leases) noteEnd(id room.ID, owner string) {
	ls.mu.Lock()
	defer ls.mu.Unlock()
	ls.ended[id] = owner
}

func (ls *leases) takeEnded() map[room.ID]string {
	ls.mu.Lock()
	defer ls.mu.Unlock()
	ended := ls.ended
	ls.ended = map[room.ID]string{}
	return ended
}

func (ls *leases) run(ctx context.Context) error {
	if !ls.s.keys.AwaitUse(ctx) {
		return nil
	}

	renewals := time.NewTicker(renewPeriod)
	defer renewals.Stop()
	var retry <-chan time.Time
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-renewals.C:
			ls.renewAll(ctx)
		case <-ls.wake:
		case <-retry:
		}

		if ls.endAll(ctx) != nil {
			retry = time.After(endRetry)
		}
	}
}

// renewAll keeps the leases of the jobs that run in this node's rooms.
func (ls *leases) renewAll(ctx context.Context) {
	defer ls.send()
	for _, l := range ls.records.Local(sharedrecord.Selection{}) {
		if l.Ended || time.Since(time.UnixMilli(l.Renewed)) < renewPeriod || !ls.s.cluster.Owns(l.Room) {
			continue
		}

		_ = run.Item("lease of job", l.Job, func() {
			r, err := ls.s.cluster.Hosted.Get(ctx, l.Room)
			if err == nil && l.isNeededIn(r) {
				ls.renew(l)
			}
		})
	}
}

// endAll fails if a room is left for the next call.
func (ls *leases) endAll(ctx context.Context) error {
	var all run.Parallel
	all.SetLimit(endsAtOnce)
	for id, owner := range ls.takeEnded() {
		if !ls.standsFor(owner) {
			continue
		}

		all.Go(func() (err error) {
			_ = run.Item("jobs of ended room", string(id), func() { err = ls.endJobsOf(ctx, id) })
			if err != nil {
				ls.noteEnd(id, owner)
			}
			return err
		})
	}
	return all.Wait()
}

// standsFor is true at every node if the owner does not respond. Workers ignore a repeated termination.
func (ls *leases) standsFor(owner string) bool {
	return !slices.ContainsFunc(ls.s.cluster.Nodes.Others(), func(r nodes.Run) bool { return r.Node == owner })
}

// endJobsOf begins with the leases that this node has, so that a slow node does not delay them.
func (ls *leases) endJobsOf(ctx context.Context, id room.ID) error {
	ctx, cancel := context.WithTimeout(ctx, callLimit)
	defer cancel()

	err := ls.endKnown(ctx, id)
	if err != nil || !ls.s.owner.ask(ctx, ls.s.owner.dispatcher.HasWorkers) {
		return err
	}

	ls.records.Refresh(ctx, sharedrecord.Selection{Group: string(id)}) // that of a new job may still be in flight
	return ls.endKnown(ctx, id)
}

// endKnown spares the jobs of a later room with the id.
func (ls *leases) endKnown(ctx context.Context, id room.ID) error {
	open := slices.DeleteFunc(ls.records.Local(sharedrecord.Selection{Group: string(id)}), func(l lease) bool { return l.Ended })
	if len(open) == 0 {
		return nil
	}

	present, err := ls.s.cluster.Rooms.Life(ctx, id)
	if err != nil && !errors.Is(err, room.ErrNotFound) {
		return err
	}

	defer ls.send()
	for _, l := range open {
		if l.Life != present {
			l.Ended = true
			ls.renew(l)
			ls.s.broadcast(message{Terminate: new(l.termination())})
		}
	}
	return nil
}
