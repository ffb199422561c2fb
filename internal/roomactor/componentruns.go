package roomactor

import (
	"context"
	"errors"
	"maps"
	"slices"

	"github.com/fjord-media/fjord/internal/base/actor"
	"github.com/fjord-media/fjord/internal/component"
	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/rooms/roomrecord"
)

// A component outlasts its node as a sequence of runs, which StoredComponent connects.

// ComponentTypes lists the types that this node runs.
func (l *Local) ComponentTypes() []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(l.kinds)), func(kind string) bool { return kind == room.SegmentsKind })
}

// RestoreComponent continues a component under its id. If its previous run is still active,
// predecessor must suspend that run, and return ErrComponentNotFound if it has ended by itself.
func (l *Local) RestoreComponent(ctx context.Context, id room.ID, c room.StoredComponent, predecessor func() (room.StoredComponent, error)) error {
	r, err := l.Get(room.WithAttendingPeers(ctx), id)
	if err != nil {
		return err
	}
	request, err := l.checkStored(r.Config, c)
	if err != nil {
		return err
	}
	request.predecessor = predecessor
	_, err = l.ask(ctx, id, request)
	return err
}

func (l *Local) checkStored(room room.Config, c room.StoredComponent) (addComponent, error) {
	request, err := l.checkComponent(room, c.Config, true)
	request.id, request.restored, request.previous = c.ID, true, c.Saved
	if err == nil && c.Replaceable {
		request.properties = asReplaceable(request.properties)
	}
	return request, err
}

// SavedComponents returns the room's components together with their current state.
func (l *Local) SavedComponents(ctx context.Context, id room.ID) ([]room.Component, []room.StoredComponent, error) {
	v, err := l.ask(ctx, id, savedComponents{})
	saved, _ := v.(savedComponents)
	return saved.shown, saved.stored, err
}

// savedComponents is the request of SavedComponents, and its reply.
type savedComponents struct {
	shown  []room.Component
	stored []room.StoredComponent
}

// SuspendComponent ends a run that another one will continue, and returns its last state.
// ErrComponentNotFound.
func (l *Local) SuspendComponent(ctx context.Context, id room.ID, component string) (room.StoredComponent, error) {
	v, err := l.ask(ctx, id, suspendComponent{component})
	if err != nil {
		return room.StoredComponent{}, err
	}
	m := v.(*seated)
	select {
	case <-m.stopped:
	case <-ctx.Done():
	}
	if !m.seat.Suspended() { // it had just finished
		return room.StoredComponent{}, room.ErrComponentNotFound
	}
	return m.stored(), nil
}

type suspendComponent struct{ id string }

// componentSaved tells a room that Seat.Saved has changed.
type componentSaved struct{}

func (m *seated) stored() room.StoredComponent {
	return room.StoredComponent{ID: m.id, Config: m.config, Saved: m.seat.Saved()}
}

func (r *roomActor) storedComponents() []room.StoredComponent {
	list := []room.StoredComponent{}
	for _, m := range r.components {
		list = append(list, m.record().StoredComponent)
	}
	return list
}

// record is called by the room's actor.
func (m *seated) record() roomrecord.Component {
	c := roomrecord.Component{StoredComponent: m.stored(), Properties: m.properties, Tracks: m.tracks}
	c.Replaceable = m.properties[room.ReplaceableProperty] == true
	return c
}

// recordComponents follows every change of a component. The record derives the events of their tracks.
func (r *roomActor) recordComponents(self *actor.Self) { r.setComponents(self, r.components) }

func (r *roomActor) setComponents(self *actor.Self, components []*seated) {
	var list []roomrecord.Component
	for _, m := range components {
		list = append(list, m.record())
	}
	e := r.begin()
	e.SetComponents(list, "", false)
	_ = r.carryOut(self, e) // it adds no peer
}

func asReplaceable(properties map[string]any) map[string]any {
	marked := map[string]any{room.ReplaceableProperty: true}
	maps.Copy(marked, properties)
	return marked
}

// takeOver adapts the predecessor of RestoreComponent to SeatOptions.Predecessor.
func (m addComponent) takeOver() func() (component.Saved, error) {
	if m.predecessor == nil {
		return nil
	}
	return func() (component.Saved, error) {
		last, err := m.predecessor()
		if errors.Is(err, room.ErrComponentNotFound) {
			err = component.ErrEnded
		}
		return last.Saved, err
	}
}

// componentsChanged has the state file or the replica of a spanning room updated.
func (r *roomActor) componentsChanged(self *actor.Self) {
	r.recordComponents(self)
	if changed := r.entry.local.changed.Load(); changed != nil {
		(*changed)(r.entry.id)
	}
}

// OnComponentSaved sets a function that a room calls when SavedComponents has changed without an
// event. It must not block.
func (l *Local) OnComponentSaved(f func(room.ID)) { l.changed.Store(&f) }
