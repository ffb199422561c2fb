package roomactor

import (
	"context"
	"errors"
	"maps"
	"sync"
	"time"

	"github.com/fjord-media/fjord/internal/base/run"
	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/rooms/roomrecord"
)

// Holding is a room of this node that runs or is suspended.
type Holding struct {
	ID        room.ID
	Life      int64
	Members   []string // the ids of its peers and components
	Suspended bool
	Stored    bool // it is suspended, or has been restored
}

// suspensions has the suspended rooms.
type suspensions struct {
	mu    sync.Mutex
	rooms map[room.ID]Holding
	// yielded rooms must not be restored, even if the state file has failed to drop them.
	yielded map[room.ID]int64
	// failed has the stored rooms whose restoration has panicked.
	failed map[room.ID]bool
	// reserved is true from Hold until Restore. The ids of a drained node may be used again.
	reserved bool
	held     bool // Hold was called, so the state file may also have rooms that were created since
}

func (s *suspensions) add(h Holding) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.rooms == nil {
		s.rooms, s.yielded = map[room.ID]Holding{}, map[room.ID]int64{}
	}
	h.Suspended, h.Stored = true, true
	s.rooms[h.ID] = h
}

func (s *suspensions) get(id room.ID) (Holding, bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	h, ok := s.rooms[id]
	return h, ok
}

func (s *suspensions) fail(id room.ID) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.failed == nil {
		s.failed = map[room.ID]bool{}
	}
	s.failed[id] = true
}

func (s *suspensions) hasFailed(id room.ID) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.failed[id]
}

// takeFailed is hasFailed for the room's deletion.
func (s *suspensions) takeFailed(id room.ID) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	failed := s.failed[id]
	delete(s.failed, id)
	return failed
}

func (s *suspensions) reserves(id room.ID) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return (s.reserved && s.rooms[id].Suspended) || s.failed[id]
}

func (s *suspensions) reserve(on bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.reserved, s.held = on, s.held || on
}

func (s *suspensions) awaitsRestore(id room.ID) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return !s.held || s.rooms[id].Suspended
}

func (s *suspensions) yield(h Holding) {
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.rooms, h.ID)
	s.yielded[h.ID] = h.Life
}

func (s *suspensions) hasYielded(r *roomrecord.Stored) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	life, ok := s.yielded[r.ID]
	return ok && life == r.Life.At.Time
}

func (s *suspensions) clear() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.rooms, s.yielded, s.reserved = nil, nil, false
}

// running returns the entry of a room that takes requests. ErrNotFound, ErrSuspended.
func (l *Local) running(id room.ID) (*entry, *snapshot, error) {
	// The suspensions are read before and after, because the room may stop or return meanwhile.
	_, wasSuspended := l.suspended.get(id)
	if e, ok := l.rooms.get(id); ok {
		if r := e.snap.Load(); r != nil {
			return e, r, nil
		}
	}
	if wasSuspended || l.suspended.hasFailed(id) {
		return nil, nil, room.ErrSuspended
	}
	return nil, nil, l.unlessSuspended(id, room.ErrNotFound)
}

// unlessSuspended replaces the error of a request that the suspension of its room has interrupted.
func (l *Local) unlessSuspended(id room.ID, err error) error {
	if !errors.Is(err, room.ErrNotFound) && !errors.Is(err, room.ErrPeerNotFound) {
		return err
	}
	// A room is added to the suspensions before its entry is removed.
	if e, ok := l.rooms.get(id); ok && e.stored.Load() && l.stopped.Load() {
		return room.ErrSuspended
	}
	if _, ok := l.suspended.get(id); ok && !l.isRunning(id) {
		return room.ErrSuspended
	}
	return err
}

func (l *Local) isRunning(id room.ID) bool {
	e, ok := l.rooms.get(id)
	return ok && e.snap.Load() != nil
}

// Hold marks the rooms of LocalOptions.Store as suspended and reserves their ids until Restore, so
// that the node can first learn what has happened to them during its absence.
func (l *Local) Hold() error {
	l.suspended.reserve(true)
	disk := l.disk()
	disk.Failed = l.suspended.fail
	rooms, err := disk.Local()
	if err != nil {
		return err
	}
	for _, r := range rooms {
		h := Holding{ID: r.ID, Life: r.Life.At.Time}
		_ = run.Item("stored room", string(r.ID), func() { h.Members = r.Members() })
		l.suspended.add(h)
	}
	return nil
}

func (e *entry) holding(r *snapshot) Holding {
	h := Holding{ID: e.id, Life: e.life, Stored: e.restored}
	for p := range r.peers.byAge.from(0) {
		h.Members = append(h.Members, p.ID)
	}
	for _, c := range r.header.Components {
		h.Members = append(h.Members, c.ID)
	}
	return h
}

// Holding finds a room that runs or is suspended.
func (l *Local) Holding(id room.ID) (Holding, bool) {
	if e, r, err := l.running(id); err == nil {
		return e.holding(r), true
	}
	return l.suspended.get(id)
}

// Holdings returns all rooms that run or are suspended.
func (l *Local) Holdings() map[room.ID]Holding {
	l.stopping.Lock() // no room is suspended or restored meanwhile
	defer l.stopping.Unlock()
	all := map[room.ID]Holding{}
	for _, e := range l.rooms.all(nil) {
		if r := e.snap.Load(); r != nil {
			all[e.id] = e.holding(r)
		}
	}
	l.suspended.mu.Lock()
	defer l.suspended.mu.Unlock()
	maps.Copy(all, l.suspended.rooms)
	return all
}

// Yield ends a room that the cluster has deleted or replaced without this node, and reports whether
// the node still had it. A suspended room ends without events. A running one ends as by Delete, or
// if it is replaced with ErrReplaced, and its clients reconnect.
func (l *Local) Yield(ctx context.Context, id room.ID, life int64, replaced bool) (bool, error) {
	l.stopping.Lock()
	defer l.stopping.Unlock()
	if h, ok := l.suspended.get(id); ok && h.Life == life {
		header, err := l.disk().Header(id)
		if err != nil {
			return false, err
		}
		header.ID = id // the disk may have nothing of it
		l.dropStored(header, replaced)
		l.suspended.yield(h)
		return true, l.acknowledge(ctx, id, nil)
	}
	e, ok := l.rooms.get(id)
	if !ok || e.life != life {
		return false, nil
	}
	e.replaced.Store(replaced)
	err := l.acknowledge(ctx, id, l.deleteEntry(ctx, e))
	if errors.Is(err, room.ErrNotFound) {
		return false, nil
	}
	return true, err
}

// YieldMemberAt removes a peer or component that the cluster has deleted without this node. at is the time of
// the deletion, after which a suspended room accepts new join tokens of the peer.
func (l *Local) YieldMemberAt(ctx context.Context, id room.ID, member string, at time.Time) error {
	l.stopping.Lock()
	defer l.stopping.Unlock()
	if _, ok := l.suspended.get(id); ok {
		_ = l.store.Flush(ctx) // as in restoreAll
		return l.acknowledge(ctx, id, l.disk().DropMember(id, member, at))
	}
	err := l.RemovePeer(ctx, id, member, "")
	if errors.Is(err, room.ErrPeerNotFound) {
		err = l.DeleteComponent(ctx, id, member)
	}
	if errors.Is(err, room.ErrNotFound) || errors.Is(err, room.ErrComponentNotFound) {
		return nil
	}
	return err
}
