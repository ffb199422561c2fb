package span

import (
	"context"
	"fmt"

	"github.com/fjord-media/fjord/cluster/internal/replica"
	"github.com/fjord-media/fjord/room"
)

// Components run on the home. A new home starts them again, under new ids.

// reconcileComponents is called with p.work held.
func (s *Service) reconcileComponents(ctx context.Context, p *part, d replica.Duties) {
	local := s.opts.Local
	if !d.Home {
		for id := range p.components {
			_ = local.DeleteComponent(ctx, p.id, id) // if it is there
			delete(p.components, id)
		}
		return
	}
	if len(p.components)+len(d.Components.List) == 0 {
		return
	}
	if d.Components.Node != s.opts.Self && len(p.components) == 0 {
		for _, c := range d.Components.List {
			if _, err := s.startComponent(ctx, p, c.Config); err != nil {
				s.opts.Logger.Warn("cannot start a component of a lost node again", "room_id", p.id, "type", c.Config.Type, "error", err)
			}
		}
	}
	r, _ := local.Get(ctx, p.id) // without the room there are none
	var list []replica.Component
	running := map[string]room.ComponentConfig{}
	for _, c := range r.Components {
		record := replica.Component{ID: c.ID, Config: p.components[c.ID], Properties: c.Properties}
		for _, t := range c.Tracks {
			record.Tracks = append(record.Tracks, replica.TrackOf(t))
		}
		list, running[c.ID] = append(list, record), record.Config
	}
	p.components = running
	s.mu.Lock()
	defer s.mu.Unlock()
	s.replica.SetComponents(p.id, list)
}

func (s *Service) startComponent(ctx context.Context, p *part, cfg room.ComponentConfig) (room.Component, error) {
	c, err := s.opts.Local.AddComponent(ctx, p.id, cfg)
	if err == nil {
		p.components[c.ID] = cfg
	}
	return c, err
}

// atHome does something with the part of a room whose home is this node.
func (s *Service) atHome(ctx context.Context, id room.ID, do func(*part) error) error {
	s.mu.Lock()
	home, exists := s.replica.Home(id)
	p := s.parts[id]
	s.mu.Unlock()
	switch {
	case !exists:
		return fmt.Errorf("room %s: %w", id, room.ErrNotFound)
	case home != s.opts.Self || p == nil:
		return fmt.Errorf("room %s on %s: %w", id, home.Name(), room.ErrUnreachable)
	}
	p.work.Lock()
	defer p.work.Unlock()
	if err := s.reconcile(ctx, p); err != nil {
		return err
	}
	if err := do(p); err != nil {
		return err
	}
	return s.reconcile(ctx, p)
}

// AddComponent implements room.ComponentService.
func (s *Service) AddComponent(ctx context.Context, id room.ID, cfg room.ComponentConfig) (c room.Component, err error) {
	err = s.atHome(ctx, id, func(p *part) (err error) {
		c, err = s.startComponent(ctx, p, cfg)
		return err
	})
	return c, err
}

// DeleteComponent implements room.ComponentService.
func (s *Service) DeleteComponent(ctx context.Context, id room.ID, component string) error {
	return s.atHome(ctx, id, func(*part) error { return s.opts.Local.DeleteComponent(ctx, id, component) })
}

// Subscribe implements room.ComponentService.
func (s *Service) Subscribe(ctx context.Context, id room.ID, component string, origins []string) error {
	return s.atHome(ctx, id, func(*part) error { return s.opts.Local.Subscribe(ctx, id, component, origins) })
}

// Dial implements room.ComponentService.
func (s *Service) Dial(ctx context.Context, id room.ID, component, phoneNumber string) error {
	return s.atHome(ctx, id, func(*part) error { return s.opts.Local.Dial(ctx, id, component, phoneNumber) })
}

// EndCall implements room.ComponentService.
func (s *Service) EndCall(ctx context.Context, id room.ID, component string) error {
	return s.atHome(ctx, id, func(*part) error { return s.opts.Local.EndCall(ctx, id, component) })
}

// notice is an event that no record of the replica shows.
type notice struct {
	Crashed  *room.ComponentCrashed `json:",omitzero"`
	Playable *room.HLSPlayable      `json:",omitzero"`
	// Only older releases read these two. This one takes them from the sender's broadcast.
	Uploaded      *room.HLSUploaded      `json:",omitzero"`
	UploadCrashed *room.HLSUploadCrashed `json:",omitzero"`
}

func noticeOf(e room.Event) *notice {
	switch e := e.(type) {
	case room.ComponentCrashed:
		return &notice{Crashed: &e}
	case room.HLSPlayable:
		return &notice{Playable: &e}
	case room.HLSUploaded:
		return &notice{Uploaded: &e}
	case room.HLSUploadCrashed:
		return &notice{UploadCrashed: &e}
	}
	return nil
}

func (n *notice) event() room.Event {
	switch {
	case n.Crashed != nil:
		return *n.Crashed
	case n.Playable != nil:
		return *n.Playable
	}
	return nil
}
