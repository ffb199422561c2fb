package roomactor

import (
	"bytes"
	"encoding/json"
	"errors"
	"log/slog"
	"maps"
	"slices"
	"time"

	"github.com/fjord-media/fjord/internal/base/actor"
	"github.com/fjord-media/fjord/internal/base/reason"
	"github.com/fjord-media/fjord/internal/component"
	"github.com/fjord-media/fjord/internal/room"
)

// Requests of the service to a room.
type (
	addComponent struct {
		id          string
		restored    bool
		requested   time.Time // zero: the component has run before
		previous    component.Saved
		predecessor func() (room.StoredComponent, error)
		config      room.ComponentConfig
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

// component finds a component by id, else nil.
func (r *roomActor) component(id string) *seated {
	if i := slices.IndexFunc(r.components, func(c *seated) bool { return c.id == id }); i >= 0 {
		return r.components[i]
	}
	return nil
}

func (m *seated) shown() room.Component {
	return room.Component{ID: m.id, Type: m.config.Type, Properties: m.properties}
}

// replacedBy finds the components that a new one replaces. Of the RTMP streams and the sources, that is only one
// with the same options. It returns ErrComponentLimit if the new one may overwrite the files of one that stays.
func (r *roomActor) replacedBy(m addComponent) (list []*seated, _ error) {
	cfg := m.config
	for _, c := range r.components {
		switch yields := room.Yields(c.shown()); {
		case c.config.Kind() != cfg.Kind(), c.config.Rule().ByHost != cfg.Rule().ByHost:
		case yields && room.RuleOfComponent(cfg.Type).Single: // also for an egress, which lifts that rule
			list = append(list, c)
		case yields && sameJSON(c.config, cfg):
			return []*seated{c}, nil
		case component.Overwrites(m.kind, string(r.entry.id), cfg.Options, c.config.Options):
			return nil, room.ErrComponentLimit
		}
	}
	return list, nil
}

// sameJSON ignores the types of numbers, which differ after a restart.
func sameJSON(a, b any) bool {
	first, errFirst := json.Marshal(a)
	second, errSecond := json.Marshal(b)
	return errFirst == nil && errSecond == nil && bytes.Equal(first, second)
}

func (r *roomActor) addComponent(self *actor.Self, m addComponent) (any, error) {
	kind, shown := m.config.Type, r.record.WithoutPeers()
	if err := room.AdmitsComponent(shown, m.config); err != nil {
		return nil, err
	}
	if !m.restored {
		replaced, err := r.replacedBy(m)
		if err != nil {
			return nil, err
		}
		for _, old := range replaced {
			_ = r.deleteComponent(self, deleteComponent{old.id}) // it exists
		}
	}
	member := &seated{room: r.entry, id: m.id, kind: m.kind, config: m.config, stopped: make(chan struct{}), properties: m.properties}
	member.seat = member.newSeat(shown.Config.Webhook(), m)
	noteEnd(r.record.Attributes(), member)
	if err := r.startComponent(self, member, m.restored); err != nil {
		return nil, err
	}
	r.components = append(r.components, member)
	r.recordComponents(self)
	r.entry.log(slog.LevelInfo, "Added component %q of type %s", member.id, kind)
	return member.shown(), nil
}

// takeComponent removes a component with its tracks. It reports false when it is not
// there (any more).
func (r *roomActor) takeComponent(self *actor.Self, m *seated) bool {
	i := slices.Index(r.components, m)
	if i < 0 {
		return false
	}
	r.components = slices.Delete(r.components, i, i+1)
	r.recordComponents(self)
	return true
}

func (r *roomActor) deleteComponent(self *actor.Self, m deleteComponent) error {
	member := r.component(m.id)
	if member == nil {
		return room.ErrComponentNotFound
	}
	r.takeComponent(self, member)
	r.entry.log(slog.LevelInfo, "Removed component %q", m.id)
	_ = self.System().Exit(member.pid, actor.ErrNormal) // no actor: it ended just now
	return nil
}

func (r *roomActor) suspendComponent(self *actor.Self, m suspendComponent) (*seated, error) {
	member := r.component(m.id)
	if member == nil {
		return nil, room.ErrComponentNotFound
	}
	member.seat.Suspend()
	r.takeComponent(self, member)
	r.entry.log(slog.LevelInfo, "Suspended component %q", m.id)
	_ = self.System().Exit(member.pid, actor.ErrNormal) // no actor: it ended just now
	return member, nil
}

func (r *roomActor) callComponent(m callComponent) error {
	c := r.component(m.id)
	switch {
	case c == nil:
		return room.ErrComponentNotFound
	case c.config.Type != room.ComponentSIP:
		return room.ErrComponentType
	case m.dtmf != nil:
		return c.seat.SendDTMF(*m.dtmf)
	case m.hangUp:
		c.seat.HangUp()
		return nil
	}
	number, err := component.PhoneNumber(m.number)
	if err != nil {
		return err
	}
	return c.seat.Dial(c.kind, number)
}

func (r *roomActor) subscribeComponent(self *actor.Self, m subscribeComponent) error {
	c := r.component(m.id)
	switch {
	case c == nil:
		return room.ErrComponentNotFound
	case !room.RuleOfComponent(c.config.Type).Subscribes:
		return room.ErrComponentType
	case !c.seat.Manual():
		return room.ErrSubscribeMode
	}
	seat := c.seat
	if seat.Origins()+len(m.origins) > room.MaxOrigins {
		return reason.Errorf(room.ErrTooLarge, "a component may have at most %d origins", room.MaxOrigins)
	}
	seat.Subscribe(m.origins)
	r.recordComponents(self)
	return nil
}

func (r *roomActor) componentSet(self *actor.Self, m componentSet) {
	c := m.member
	if !slices.Contains(r.components, c) {
		return
	}
	c.properties = maps.Clone(c.properties)
	if m.value != nil {
		c.properties[m.property] = m.value
	} else {
		delete(c.properties, m.property)
	}
	r.recordComponents(self)
}

// componentTold passes on what a component tells.
func (r *roomActor) componentTold(m componentTold) {
	if m.event == component.Playable && slices.Contains(r.components, m.member) {
		r.entry.local.dispatch(room.HLSPlayable{ID: r.entry.id, Component: m.member.id})
	}
}

// componentEnded: whoever removes a component takes it out first, so one that is still
// here has finished, or crashed.
func (r *roomActor) componentEnded(self *actor.Self, m componentEnded) {
	if !r.takeComponent(self, m.member) {
		return
	}
	if errors.Is(m.reason, actor.ErrNormal) {
		r.entry.log(slog.LevelInfo, "Component %q has finished", m.member.id)
		r.componentsChanged(self)
		return
	}
	r.entry.log(slog.LevelError, "Component %q of type %s crashed: %v", m.member.id, m.member.config.Type, m.reason)
	r.entry.local.dispatch(room.ComponentCrashed{ID: r.entry.id, Component: m.member.id})
}

// endComponents ends all components before the room's media: they see its last packets,
// and write what they have. meanwhile runs before the wait for them.
func (r *roomActor) endComponents(self *actor.Self, suspend bool, meanwhile func()) {
	leaving := slices.Clone(r.components)
	if suspend && len(leaving) > 0 {
		for _, m := range leaving {
			m.seat.Suspend()
			m.tracks = nil
		}

		// They stay in the snapshot, or its readers would conclude that they have ended.
		r.components = nil
		r.setComponents(self, leaving)
		defer r.setComponents(self, leaving) // the state file gets their last state
	}
	for _, m := range leaving {
		r.takeComponent(self, m)
		_ = self.System().Exit(m.pid, actor.ErrNormal) // no actor: it ended already
	}
	meanwhile()

	limit := time.After(component.Grace + time.Second)
	for _, m := range leaving {
		select {
		case <-m.stopped:
		case <-limit:
			return
		}
	}
}

// withRoomCodec returns a copy of options that has component.RoomVideoCodec.
func withRoomCodec(options map[string]any, cfg room.Config) map[string]any {
	with := map[string]any{}
	maps.Copy(with, options)
	with[component.RoomVideoCodec] = ""
	if cfg.VideoCodec != nil {
		with[component.RoomVideoCodec] = *cfg.VideoCodec
	}
	return with
}
