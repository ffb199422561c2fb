package span

import (
	"cmp"
	"context"
	"fmt"

	"github.com/fjord-media/fjord/cluster/internal/replica"
	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/roomactor"
)

// withComponents is atHome for requests about components, which fail while those may still run on
// the previous owner.
func (s *Rooms) withComponents(ctx context.Context, id room.ID, do func(*part) error) error {
	return s.media.atHome(ctx, id, func(p *part) error {
		if err := s.ComponentsReachable(id); err != nil {
			return err
		}
		return do(p)
	})
}

// ComponentsReachable returns room.ErrUnreachable while this node owns a room whose components it
// has not started yet.
func (s *Rooms) ComponentsReachable(id room.ID) error {
	d := locked(s.shared, func() replica.Duties { return s.replica.Duties(id) })
	if d.Home && len(d.Components.List) > 0 && (d.Components.Node != s.opts.Self || d.Components.List[0].Final) {
		return fmt.Errorf("components of room %s on %s: %w", id, d.Components.Node.Name(), room.ErrUnreachable)
	}
	return nil
}

// AddComponent implements room.Service.
func (s *Rooms) AddComponent(ctx context.Context, id room.ID, cfg room.ComponentConfig) (c room.Component, err error) {
	stillOwns := func() error {
		return cmp.Or(locked(s.shared, func() error { return s.media.checkOwner(id) }), s.ComponentsReachable(id))
	}

	err = s.withComponents(ctx, id, func(p *part) (err error) {
		if c, err = s.opts.Local.AddComponent(roomactor.WithRecheck(ctx, stillOwns), id, cfg); err == nil {
			p.components.add(c.ID, cfg)
			p.components.edited = true
		}
		return err
	})
	if err != nil {
		return c, err
	}
	if err = s.writer.confirmRoom(ctx, id); err != nil { // the client does not learn its id
		_ = s.deleteComponent(context.WithoutCancel(ctx), id, c.ID) // if it still runs
		return c, err
	}
	return c, s.checkListed(id, c.ID)
}

// checkListed fails if the room has gone to another node without a new component, which this node then ends.
// A node that was paused learns of that only after the component has begun.
func (s *Rooms) checkListed(id room.ID, component string) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.replica.Duties(id).Components.Has(component) {
		return nil
	}
	return s.media.checkOwner(id) // at the owner, it has finished by itself
}

// DeleteComponent implements room.Service.
func (s *Rooms) DeleteComponent(ctx context.Context, id room.ID, component string) error {
	if err := s.deleteComponent(ctx, id, component); err != nil {
		return cmp.Or(s.writer.Confirm(ctx, id), err)
	}
	return s.writer.confirmRoom(ctx, id)
}

func (s *Rooms) deleteComponent(ctx context.Context, id room.ID, component string) error {
	return s.withComponents(ctx, id, func(p *part) error {
		err := s.opts.Local.DeleteComponent(ctx, id, component)
		p.components.edited = err == nil
		return err
	})
}

// Subscribe implements room.Service.
func (s *Rooms) Subscribe(ctx context.Context, id room.ID, component string, origins []string) error {
	if err := s.withComponents(ctx, id, func(*part) error { return s.opts.Local.Subscribe(ctx, id, component, origins) }); err != nil {
		return err
	}
	return s.writer.confirmRoom(ctx, id)
}

// Dial implements room.Service.
func (s *Rooms) Dial(ctx context.Context, id room.ID, component, phoneNumber string) error {
	return s.withComponents(ctx, id, func(*part) error { return s.opts.Local.Dial(ctx, id, component, phoneNumber) })
}

// EndCall implements room.Service.
func (s *Rooms) EndCall(ctx context.Context, id room.ID, component string) error {
	return s.withComponents(ctx, id, func(*part) error { return s.opts.Local.EndCall(ctx, id, component) })
}

// Call implements room.Service.
func (s *Rooms) Call(ctx context.Context, id room.ID, component string) (status room.CallStatus, err error) {
	err = s.withComponents(ctx, id, func(*part) (err error) {
		status, err = s.opts.Local.Call(ctx, id, component)
		return err
	})
	return status, err
}

// SendDTMF implements room.Service.
func (s *Rooms) SendDTMF(ctx context.Context, id room.ID, component, digits string) error {
	return s.withComponents(ctx, id, func(*part) error { return s.opts.Local.SendDTMF(ctx, id, component, digits) })
}
