package room

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"time"

	"github.com/fjord-media/fjord/internal/actor"
	"github.com/fjord-media/fjord/internal/component"
	roomtype "github.com/fjord-media/fjord/internal/roomtype"
)

// Requests of the service to a room.
type (
	addComponent struct {
		id          string
		restored    bool
		previous    component.Saved
		predecessor func() (StoredComponent, error)
		config      ComponentConfig
		kind        component.Kind
		properties  map[string]any
	}
	deleteComponent    struct{ id string }
	subscribeComponent struct {
		id      string
		origins []string
	}
	// callComponent has a SIP component call a number, send DTMF, or end its call.
	callComponent struct {
		id, number string
		hangUp     bool
		dtmf       *string
	}
)

// Messages of a component to its room.
type (
	componentSet struct {
		member   *seated
		property string
		value    any
	}
	componentTold struct {
		member *seated
		event  component.Event
	}
	componentEnded struct {
		member *seated
		reason error
	}
)

// component finds a component by id, else -1.
func (s *state) component(id string) int {
	return slices.IndexFunc(s.components, func(c Component) bool { return c.ID == id })
}

// replacedBy finds the component that a new one replaces, else -1. Of a type that a room may have several
// of, that is only one with the same options.
func (s *state) replacedBy(cfg ComponentConfig) int {
	for i, c := range s.components {
		if c.Type == cfg.Type && roomtype.Yields(c) && (cfg.Rule().Single || sameJSON(s.seated[i].config, cfg)) {
			return i
		}
	}
	return -1
}

// sameJSON ignores the types of numbers, which differ after a restart.
func sameJSON(a, b any) bool {
	first, errFirst := json.Marshal(a)
	second, errSecond := json.Marshal(b)
	return errFirst == nil && errSecond == nil && bytes.Equal(first, second)
}

func (r *roomActor) addComponent(self *actor.Self, m addComponent) (any, error) {
	kind := m.config.Type
	if err := m.config.Rule().Admits(r.state.config, r.state.components, kind); err != nil {
		return nil, err
	}
	if i := r.state.replacedBy(m.config); i >= 0 && !m.restored {
		_ = r.deleteComponent(self, deleteComponent{r.state.components[i].ID}) // it exists
	}
	member := &seated{room: r.entry, id: m.id, kind: m.kind, config: m.config, stopped: make(chan struct{})}
	member.seat = member.newSeat(r.state.config.Webhook(), m)
	if err := r.startComponent(self, member); err != nil {
		return nil, err
	}
	c := Component{ID: member.id, Type: kind, Properties: m.properties}
	r.state.components = append(r.state.components, c)
	r.state.seated = append(r.state.seated, member)
	r.unsaved.components = true
	r.publish()
	r.entry.log(slog.LevelInfo, "Added component %q of type %s", c.ID, kind)
	return c, nil
}

// takeComponent removes a component with its tracks. It reports false when it is not
// there (any more).
func (r *roomActor) takeComponent(m *seated) bool {
	i := slices.Index(r.state.seated, m)
	if i < 0 {
		return false
	}
	c := r.state.components[i]
	r.state.components = slices.Delete(slices.Clone(r.state.components), i, i+1)
	r.state.seated = slices.Delete(r.state.seated, i, i+1)
	r.unsaved.components = true
	r.publish()
	for _, t := range c.Tracks {
		r.entry.local.dispatch(TrackRemoved{r.entry.id, Endpoint{Component: c.ID}, t})
	}
	return true
}

func (r *roomActor) deleteComponent(self *actor.Self, m deleteComponent) error {
	i := r.state.component(m.id)
	if i < 0 {
		return ErrComponentNotFound
	}
	member := r.state.seated[i]
	r.takeComponent(member)
	r.entry.log(slog.LevelInfo, "Removed component %q", m.id)
	_ = self.System().Exit(member.pid, actor.ErrNormal) // no actor: it ended just now
	return nil
}

func (r *roomActor) suspendComponent(self *actor.Self, m suspendComponent) (*seated, error) {
	i := r.state.component(m.id)
	if i < 0 {
		return nil, ErrComponentNotFound
	}
	member := r.state.seated[i]
	member.seat.Suspend()
	r.takeComponent(member)
	r.entry.log(slog.LevelInfo, "Suspended component %q", m.id)
	_ = self.System().Exit(member.pid, actor.ErrNormal) // no actor: it ended just now
	return member, nil
}

func (r *roomActor) callComponent(m callComponent) error {
	i := r.state.component(m.id)
	switch {
	case i < 0:
		return ErrComponentNotFound
	case r.state.components[i].Type != ComponentSIP:
		return ErrComponentType
	case m.dtmf != nil:
		return r.state.seated[i].seat.SendDTMF(*m.dtmf)
	case m.hangUp:
		r.state.seated[i].seat.HangUp()
		return nil
	}
	number, err := component.PhoneNumber(m.number)
	if err != nil {
		return err
	}
	return r.state.seated[i].seat.Dial(r.state.seated[i].kind, number)
}

func (r *roomActor) subscribeComponent(m subscribeComponent) error {
	i := r.state.component(m.id)
	switch {
	case i < 0:
		return ErrComponentNotFound
	case !RuleOfComponent(r.state.components[i].Type).Subscribes:
		return ErrComponentType
	case !r.state.seated[i].seat.Manual():
		return ErrSubscribeMode
	}
	seat := r.state.seated[i].seat
	if seat.Origins()+len(m.origins) > MaxOrigins {
		return fmt.Errorf("%w: a component may have at most %d origins", ErrTooLarge, MaxOrigins)
	}
	seat.Subscribe(m.origins)
	r.unsaved.components = true
	return nil
}

func (r *roomActor) componentSet(m componentSet) {
	i := slices.Index(r.state.seated, m.member)
	if i < 0 {
		return
	}
	c := &r.state.components[i]
	c.Properties = maps.Clone(c.Properties)
	if m.value != nil {
		c.Properties[m.property] = m.value
	} else {
		delete(c.Properties, m.property)
	}
	r.publish()
}

// componentTold passes on what a component tells.
func (r *roomActor) componentTold(m componentTold) {
	if m.event == component.Playable && slices.Contains(r.state.seated, m.member) {
		r.entry.local.dispatch(HLSPlayable{r.entry.id, m.member.id})
	}
}

// componentEnded: whoever removes a component takes it out first, so one that is still
// here has finished, or crashed.
func (r *roomActor) componentEnded(m componentEnded) {
	if !r.takeComponent(m.member) {
		return
	}
	if errors.Is(m.reason, actor.ErrNormal) {
		r.entry.log(slog.LevelInfo, "Component %q has finished", m.member.id)
		r.componentsChanged()
		if finished := r.entry.local.finished.Load(); finished != nil {
			(*finished)(r.entry.id)
		}
		return
	}
	r.entry.log(slog.LevelError, "Component %q of type %s crashed: %v", m.member.id, m.member.config.Type, m.reason)
	r.entry.local.dispatch(ComponentCrashed{r.entry.id, m.member.id})
}

// endComponents ends all components before the room's media: they see its last packets,
// and write what they have.
func (r *roomActor) endComponents(self *actor.Self, suspend bool) {
	leaving := slices.Clone(r.state.seated)
	if suspend && len(leaving) > 0 {
		list := r.state.storedComponents()
		for _, m := range leaving {
			m.seat.Suspend()
		}
		defer func() {
			for i, m := range leaving {
				list[i].Saved = m.seat.Saved()
			}
			r.entry.queue(r.entry.local.store.Update, map[string][]byte{componentsRecord: r.encode(list)})
		}()
	}
	for _, m := range leaving {
		r.takeComponent(m)
		_ = self.System().Exit(m.pid, actor.ErrNormal) // no actor: it ended already
	}
	limit := time.After(component.Grace + time.Second)
	for _, m := range leaving {
		select {
		case <-m.stopped:
		case <-limit:
			return
		}
	}
}
