package span

import (
	"cmp"
	"context"
	"time"

	"github.com/fjord-media/fjord/room"
)

// The Service stands where the rooms of this node would: these are the methods of room.Local.

// takeoverWait is how long a request waits for a room's next home, before this node answers it.
const takeoverWait = 1500 * time.Millisecond

// Owner is the node that is to answer requests about a room; false when it is no spanning room.
func (s *Service) Owner(ctx context.Context, id room.ID) (name string, exists bool) {
	name = s.opts.Self.Name()
	s.await(ctx, takeoverWait, func() bool {
		s.replica.Demand(id)
		home, ok := s.replica.Home(id)
		_, heard := s.members.heard[home]
		if heard = heard && s.members.byName[home.Name()].linked; heard {
			name = home.Name()
		}
		exists = ok
		return !ok || heard || home == s.opts.Self
	})
	return name, exists
}

// Home is the name of a room's home as far as this node knows; "" when it is no spanning room.
func (s *Service) Home(id room.ID) string {
	return locked(s, func() string {
		home, _ := s.replica.Home(id)
		return home.Name()
	})
}

// Has reports whether there is such a spanning room, wherever its home is.
func (s *Service) Has(id room.ID) bool { return s.Home(id) != "" }

// Life implements room.Lives.
func (s *Service) Life(_ context.Context, id room.ID) (int64, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.replica.Life(id)
}

// Continues reports whether a spanning room exists and is the one with this life.
func (s *Service) Continues(id room.ID, life int64) bool {
	return locked(s, func() bool { return s.replica.Continues(id, life) })
}

// Draining says whether the node takes nothing new.
func (s *Service) Draining() bool { return s.opts.Local.Draining() }

// Usage counts the rooms whose home is here, and all tracks that this node forwards.
func (s *Service) Usage() room.Usage {
	return room.Usage{ForwardedTracks: s.opts.Local.Usage().ForwardedTracks, Rooms: locked(s, func() int { return s.hosted })}
}

// Create makes a room whose home is here.
func (s *Service) Create(_ context.Context, cfg room.Config) (room.Created, error) {
	if s.Draining() {
		return room.Created{}, room.ErrDraining
	}
	cfg.RoomID = cmp.Or(cfg.RoomID, room.NewID())
	if err := locked(s, func() error { return s.replica.Create(cfg) }); err != nil {
		return room.Created{}, err
	}
	return room.Created{Room: room.Room{ID: cfg.RoomID, Config: cfg}, Address: s.opts.Address}, nil
}

// Get reads a room.
func (s *Service) Get(ctx context.Context, id room.ID) (room.Room, error) {
	s.mu.Lock()
	r, err := s.replica.Get(id)
	s.mu.Unlock()
	return s.withLive(ctx, r), err
}

// List reads the rooms whose home is here.
func (s *Service) List(ctx context.Context) ([]room.Room, error) {
	rooms := locked(s, s.replica.Hosted)
	for i, r := range rooms {
		rooms[i] = s.withLive(ctx, r)
	}
	return rooms, nil
}

// withLive adds what changes without an event: who speaks, and the properties of components.
func (s *Service) withLive(ctx context.Context, r room.Room) room.Room {
	if len(r.Components) > 0 && s.Home(r.ID) == s.opts.Self.Name() {
		part, _ := s.opts.Local.Get(ctx, r.ID) // without the part there are none
		r.Components = part.Components
	}
	return s.opts.Local.WithSpeech(r)
}

// Delete ends a room on all nodes.
func (s *Service) Delete(_ context.Context, id room.ID) error {
	return locked(s, func() error { return s.replica.Delete(id, false) })
}

// AddPeer implements room.PeerService.
func (s *Service) AddPeer(_ context.Context, id room.ID, cfg room.PeerConfig) (room.Peer, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.replica.AddPeer(id, string(room.NewID()), cfg)
}

// DeletePeer implements room.PeerService.
func (s *Service) DeletePeer(ctx context.Context, id room.ID, peer string) error {
	return s.RemovePeer(ctx, id, peer, "")
}

// RemovePeer implements room.PeerRemover.
func (s *Service) RemovePeer(_ context.Context, id room.ID, peer, reason string) error {
	return locked(s, func() error { return s.replica.RemovePeer(id, peer, reason) })
}

// Moderate implements room.Moderator.
func (s *Service) Moderate(ctx context.Context, id room.ID, action room.Action) error {
	switch a := action.(type) {
	case room.SetPermissions:
		return locked(s, func() error { return s.replica.SetPermissions(id, a) })
	case room.MuteTrack:
		a = s.opts.Local.WithSource(id, a) // the owner's media have the tracks of all nodes
		return locked(s, func() error { return s.replica.MuteTrack(id, a) })
	case room.SendMessage:
		return s.atHome(ctx, id, func(*part) error {
			err := s.opts.Local.Moderate(ctx, id, a)
			if err != nil && locked(s, func() error { _, err := s.replica.Peer(id, a.Peer); return err }) == nil {
				return room.ErrPeerNotConnected // the local room only knows connected peers
			}
			return err
		})
	}
	return room.ErrUnsupported
}
