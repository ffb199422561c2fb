package roomactor

import (
	"context"
	"fmt"
	"log/slog"
	"sync/atomic"
	"time"

	"github.com/fjord-media/fjord/internal/base/actor"
	"github.com/fjord-media/fjord/internal/base/machine"
	"github.com/fjord-media/fjord/internal/base/run"
	"github.com/fjord-media/fjord/internal/component"
	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/rooms/roomrecord"
	"github.com/fjord-media/fjord/sfu"
)

// seated is what room and component actor share of a component.
type seated struct {
	room    *entry
	id      string
	kind    component.Kind
	config  room.ComponentConfig
	seat    *component.Seat
	pid     actor.PID     // set by the room before anybody else sees it
	stopped chan struct{} // closed when it has ended, or was left behind
	added   atomic.Bool   // its room has accepted it, so it must run

	// Of the room's actor. Neither is changed in place.
	properties map[string]any
	tracks     []roomrecord.Track
}

// componentActor is a component: it keeps what goes wrong in one from all others.
type componentActor struct {
	member *seated
	seats  component.Room
	tasks  *run.Group    // nil before it has begun
	over   chan struct{} // closed when Run has returned
}

// begin has a component take its seat: once its room watches, which is to hear of an end
// however soon that is.
type begin struct{}

// ran says that a component's Run has returned.
type ran struct{ err error }

// Init finds the room's media.
func (a *componentActor) Init(*actor.Self) error {
	var err error
	a.seats, err = a.member.room.mediaRoom()
	return err
}

// run runs the component on a goroutine of its own.
func (a *componentActor) run(self *actor.Self) {
	m := a.member
	sys, pid := self.System(), self.PID()
	a.tasks, a.over = run.NewGroup(machine.With(context.Background(), m.room.local.machine), "component", m.seat.Log()), make(chan struct{})
	a.tasks.GoOwned(m.config.Type, func(err error) { _ = sys.Send(pid, ran{err}) }, func(ctx context.Context) error {
		defer close(a.over)
		err := m.seat.Run(ctx, a.seats, m.kind, m.config.Options)
		_ = sys.Send(pid, ran{err}) // no actor: it was told to end
		return nil
	})
}

// Handle ends the actor with its component.
func (a *componentActor) Handle(self *actor.Self, msg any) error {
	switch m := msg.(type) {
	case begin:
		a.run(self)
	case ran:
		if m.err != nil {
			return m.err
		}
		return actor.ErrNormal
	}
	return nil
}

// Terminate gives the component time to write what it has.
func (a *componentActor) Terminate(self *actor.Self, _ error) {
	defer close(a.member.stopped)
	if !a.member.added.Load() {
		return
	}
	if a.tasks == nil { // the exit has overtaken begin, and only the kind reports the end of an egress
		a.run(self)
	}

	a.tasks.Stop()
	select {
	case <-a.over:
	case <-time.After(component.Grace):
		a.member.seat.Log().Error("component does not end, and is left behind", "after", component.Grace)
		a.member.seat.Leave()
	}
}

// newSeat makes the seat of a component, which reaches its room by messages.
func (m *seated) newSeat(webhook string, request addComponent) *component.Seat {
	e := m.room
	output := component.Decode(m.config.Options, component.Output{})
	requested := request.requested
	if output.KeepExisting && !requested.IsZero() { // the room's configuration has asked before any track
		requested = time.Unix(0, 0)
	}

	return component.NewSeat(component.SeatOptions{
		Room: string(e.id), ID: m.id, Type: sfu.EndpointType(m.config.Type), Manual: output.SubscribeMode == "manual", Webhook: webhook, Lives: e.knownLives,
		Set:  func(property string, v any) { _ = e.local.system.Send(e.actor(), componentSet{m, property, v}) }, // no actor: the room has ended
		Tell: func(event component.Event) { _ = e.local.system.Send(e.actor(), componentTold{m, event}) },       // likewise
		Call: func(status room.CallStatus) {
			e.local.callChanged(room.CallStateChanged{ID: e.id, Component: m.id, CallStatus: status, Webhook: webhook})
		},
		Selection: output.Selected(), Restored: request.restored, Requested: requested,
		Previous: request.previous, Predecessor: request.takeOver(),
		Changed: func() { _ = e.local.system.Send(e.actor(), componentSaved{}) },
		Logger:  e.local.logger.With(slog.String("room_id", string(e.id)), slog.String("component_id", m.id)),
	})
}

// startComponent starts the actor and watches it.
func (r *roomActor) startComponent(self *actor.Self, m *seated, restored bool) error {
	sys, roomPID := self.System(), self.PID()
	startChild := sys.StartChild
	if restored {
		startChild = sys.RestoreChild
	}
	pid, err := startChild(componentSupervisorName, m)
	if err != nil {
		return fmt.Errorf("start component: %w", err)
	}
	m.pid = pid
	if !r.entry.seat(m) {
		_ = sys.Exit(pid, actor.ErrNormal) // a moment ago, by StopAll
		return room.ErrNotFound
	}
	if err := sys.Watch(pid, func(reason error) {
		r.entry.unseat(m)
		_ = sys.Send(roomPID, componentEnded{m, reason})
	}); err != nil {
		return err
	}

	m.added.Store(true)
	return sys.Send(pid, begin{})
}
