package agents

import (
	"context"
	"errors"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/fjord-media/fjord/http/internal/livekit/dispatch"
	"github.com/fjord-media/fjord/internal/base/run"
	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/rules/project"
)

const (
	// A sweep visits all rooms, for their timers and for takeovers. Its period grows with their number,
	// so that it takes about a hundredth of a core.
	sweepPeriod  = time.Second
	sweepPerRoom = 500 * time.Microsecond
	// maxPlans bounds the rooms whose plans are being carried out.
	maxPlans = 128
)

// owner runs the Dispatcher for the rooms of this node.
type owner struct {
	s       *Service
	waiting atomic.Int64
	wake    signal

	mu    sync.Mutex
	inbox []func() // stays short, because the loop never waits for the network

	// Only the loop uses the rest.
	dispatcher *dispatch.Dispatcher
	due        map[room.ID]bool
	busy       map[room.ID]bool
	sweepDue   bool
}

func newOwner(s *Service) *owner {
	return &owner{s: s, wake: make(signal, 1), dispatcher: dispatch.New(newID), due: map[room.ID]bool{}, busy: map[room.ID]bool{}}
}

// post is for callers that may hold locks which the loop needs for reading a room.
func (o *owner) post(f func()) {
	o.mu.Lock()
	o.inbox = append(o.inbox, f)
	o.mu.Unlock()
	o.wake.raise()
}

func (o *owner) revisit(id room.ID) { o.post(func() { o.due[id] = true }) }

func (o *owner) observe(e room.Event) {
	o.post(func() {
		o.dispatcher.Observe(e, time.Now())
		o.due[e.Room()] = true
	})
}

func (o *owner) setRoster(node string, r dispatch.Roster) {
	o.post(func() { o.sweepDue = o.dispatcher.SetRoster(node, r, time.Now()) || o.sweepDue })
}

func (o *owner) settle(offer dispatch.Offer) {
	o.post(func() {
		for _, id := range o.dispatcher.Settle(offer) {
			o.due[id] = true
		}
	})
}

// ask runs a query of the dispatcher in the loop. It returns false when ctx is done.
func (o *owner) ask(ctx context.Context, query func() bool) bool {
	result := make(chan bool, 1)
	o.post(func() { result <- query() })
	select {
	case yes := <-result:
		return yes
	case <-ctx.Done():
		return false
	}
}

func (o *owner) run(ctx context.Context) error {
	if !o.s.keys.InUse() {
		o.wake.await(ctx)
	}

	timer := time.NewTimer(sweepPeriod)
	defer timer.Stop()
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-o.wake:
		case <-timer.C:
			o.sweepDue = true
		}
		o.mu.Lock()
		inbox := o.inbox
		o.inbox = nil
		o.mu.Unlock()
		for _, f := range inbox {
			_ = run.Item("agent event", "", f)
		}
		if o.sweepDue {
			timer.Reset(run.Coarse(max(sweepPeriod, time.Duration(o.sweep(ctx))*sweepPerRoom)))
		}
		o.visitDue(ctx)
	}
}

// owns is false after a pause of this process, in which another node may have taken the room over.
func (o *owner) owns(id room.ID) bool { return !run.JustWoke(2*sweepPeriod) && o.s.cluster.Owns(id) }

func (o *owner) sweep(ctx context.Context) (rooms int) {
	o.sweepDue = false
	o.dispatcher.Prune(time.Now(), o.owns)
	var all []room.Room
	_ = run.Item("list of rooms", "", func() { all, _ = o.s.cluster.Hosted.List(ctx) }) // it reads memory
	for _, r := range all {
		if len(r.Attributes) > 0 && o.owns(r.ID) {
			_ = run.Item("agents of room", string(r.ID), func() { o.visit(r) })
		}
	}
	o.waiting.Store(int64(o.dispatcher.Waiting()))
	return len(all)
}

func (o *owner) visitDue(ctx context.Context) {
	for id := range o.due {
		if len(o.busy) >= maxPlans {
			return
		}
		if o.busy[id] {
			continue
		}
		if delete(o.due, id); !o.owns(id) {
			continue
		}
		_ = run.Item("agents of room", string(id), func() {
			if r, err := o.s.cluster.Hosted.Get(ctx, id); err == nil {
				o.visit(r)
			}
		})
	}
}

func (o *owner) visit(r room.Room) {
	if o.busy[r.ID] || len(o.busy) >= maxPlans {
		o.due[r.ID] = true
		return
	}
	if plan := o.dispatcher.Visit(r, time.Now()); !plan.Empty() {
		o.busy[r.ID] = true
		o.s.group.GoOwned("agent plan", nil, func(ctx context.Context) error {
			defer o.post(func() { delete(o.busy, r.ID) })
			o.carryOut(ctx, r.ID, plan)
			return nil
		})
	}
}

func (o *owner) carryOut(ctx context.Context, id room.ID, plan dispatch.Plan) {
	s := o.s
	ctx, cancel := context.WithTimeout(ctx, 2*callLimit)
	defer cancel()
	if len(plan.Changes) > 0 {
		// An unconfirmed change is in the room, so no later plan would repeat the rest.
		if err := s.write(ctx, id, plan.Changes); err != nil && !errors.Is(err, room.ErrUnconfirmed) && !errors.Is(err, room.ErrNotStored) {
			s.warn("cannot update the record of an agent's job", id, err)
			return
		}
	}
	for _, f := range plan.Failures {
		s.failures.WithLabelValues(string(f.Cause)).Inc()
		s.log.Warn("an agent's job has failed", "room_id", id, "agent", f.Job.Agent, "job", f.Job.ID, "worker", f.Job.Worker, "error", f.Job.Error, "retried", f.Retried)
	}
	for _, agent := range plan.Unserved {
		s.warnings.Log(slog.LevelWarn, "unserved "+agent, "a dispatch is waiting, because no worker with its agent name and deployment is available", "room_id", id, "agent", agent)
	}
	for _, j := range plan.Terminate {
		s.broadcast(message{Terminate: &termination{Job: j.ID, Agent: j.Agent, Project: project.Of(id)}})
	}
	for _, peer := range plan.Remove {
		s.warn("cannot remove the participant of a terminated job", id, s.cluster.Rooms.DeletePeer(ctx, id, peer))
	}
	for _, offer := range plan.Offers {
		if err := s.send(ctx, offer.Node, message{Offer: &offer}); err != nil {
			s.offerFailed(offer, err)
			o.settle(offer)
		}
	}
}

// warn ignores the errors of what has ended meanwhile.
func (s *Service) warn(text string, id room.ID, err error) {
	if err != nil && !errors.Is(err, room.ErrNotFound) && !errors.Is(err, room.ErrPeerNotFound) && !errors.Is(err, context.Canceled) {
		s.warnings.Log(slog.LevelWarn, text, text, "room_id", id, "error", err)
	}
}
