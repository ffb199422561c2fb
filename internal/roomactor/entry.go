package roomactor

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"

	"github.com/fjord-media/fjord/internal/base/actor"
	"github.com/fjord-media/fjord/internal/base/logx"
	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/rooms/roomrecord"
	"github.com/fjord-media/fjord/internal/rules/roomattr"
)

// entry is what the node knows of a room without asking its actor. It is
// there from the moment the id is taken until the room has ended.
type entry struct {
	local     *Local
	id        room.ID
	life      int64
	lives     atomic.Pointer[[]int64] // see knownLives
	isPart    bool                    // see Local.CreatePart
	restored  bool
	restoring atomic.Bool                       // a crash leaves the room stored
	replaced  atomic.Bool                       // see Local.Yield
	stored    atomic.Bool                       // the room is in the state file; after its start, only its actor changes that
	header    atomic.Pointer[roomrecord.Header] // as it was last stored
	final     atomic.Pointer[snapshot]          // the last snapshot, while the end is announced
	snap      atomic.Pointer[snapshot]          // published by the actor, never changed; nil before and after
	knownName atomic.Pointer[string]            // see name

	mu        sync.Mutex
	pid       actor.PID
	stop      error // why StopAll ends it; nil: it was not here
	spawned   bool  // the actor's Init has run: it can be told to end
	created   bool  // RoomCreated is dispatched, or will be in a moment
	announced bool  // RoomCreated was dispatched
	ended     bool
	tracks    int // forwarded tracks, this room's part of the counter
	peers     int // with or without a member
	members   map[*member]struct{}
	seats     map[*seated]struct{} // components

	mediaMu sync.Mutex // held while the media begins
	media   MediaRoom  // nil before the first peer joined
}

// bind notes the actor. ErrDraining when StopAll came first.
func (e *entry) bind(pid actor.PID) error {
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.stop != nil {
		return room.ErrDraining
	}
	e.pid = pid
	return nil
}

// run notes that the actor runs. It returns why it is to end at once: StopAll
// came while its Init ran.
func (e *entry) run() error {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.spawned = true
	return e.stop
}

// started publishes the room.
func (e *entry) started(r *snapshot, dispatch func(room.Event)) {
	e.snap.Store(r)
	e.mu.Lock()
	e.created = true
	e.mu.Unlock()
	dispatch(room.RoomCreated{ID: e.id, Name: e.name(), WebhookURL: r.header.Config.Webhook(), Restored: e.restored})
	e.mu.Lock()
	e.announced = true
	e.mu.Unlock()
}

// discard ends the actor of a room that endIdle has ended.
func (e *entry) discard() {
	e.mu.Lock()
	e.stop = room.ErrDraining
	pid, spawned := e.pid, e.spawned
	e.mu.Unlock()
	if spawned {
		_ = e.local.system.Discard(pid)
	}
}

// exit ends the actor with reason, has it end when it runs, or has it refuse
// to start.
func (e *entry) exit(reason error) {
	e.mu.Lock()
	e.stop = reason
	pid, spawned := e.pid, e.spawned
	e.mu.Unlock()
	if spawned {
		_ = e.local.system.Exit(pid, reason)
	}
}

// end cleans up after a room, once, whoever learns of it first: the actor's
// Terminate, the watcher of a killed one, or Delete.
func (e *entry) end(reason error) { e.endIf(func() bool { return true }, reason) }

// stopReason keeps a persistent room stored, although a drain ends the others as if by a deletion.
func (e *entry) stopReason(reason error) error {
	if e.stored.Load() {
		return actor.ErrShutdown
	}
	return reason
}

// endIdle ends a room that nobody is in without waiting for its actor, which
// only ends itself from now on.
func (e *entry) endIdle(reason error) bool {
	return e.endIf(func() bool { return e.announced && e.peers+len(e.members)+len(e.seats) == 0 }, reason)
}

// endIf reports false, and does nothing, when the room has ended or must not;
// may is called with mu held.
func (e *entry) endIf(may func() bool, reason error) bool {
	held, ok := e.markEnded(may)
	if !ok {
		return false
	}
	created, tracks, members, seats := held.created, held.tracks, held.members, held.seats

	l := e.local
	defer func() {
		if l.count.Add(-1) == 0 {
			l.signalEmpty()
		}
	}()
	defer l.rooms.remove(e) // after the announcement, so that a next room of this id is announced later
	// A room that could not start has not replaced what is stored.
	failedRestore := e.restoring.Load() && actor.Crashed(reason)
	if h := e.header.Load(); e.stored.Load() && created && !failedRestore && !e.suspends(reason) {
		l.dropStored(*h, e.replaced.Load())
	}
	for m := range members { // of a killed room; others have let them go
		m.release(closeError, reasonCrashed)
		_ = l.system.Exit(m.pid, actor.ErrNormal) // no actor: it ended already
	}
	for m := range seats {
		_ = l.system.Exit(m.pid, actor.ErrNormal) // likewise
	}
	e.closeMedia()
	if r := e.snap.Load(); r != nil && e.suspends(reason) {
		l.suspended.add(e.holding(r))
	}
	e.final.Store(e.snap.Swap(nil))
	l.waiters.Wake(e.id)
	l.tracks.Add(int64(-tracks))
	if created {
		e.announceEnd(reason)
	}
	return true
}

// remains is what a room had when it ended.
type remains struct {
	created bool
	tracks  int
	members map[*member]struct{}
	seats   map[*seated]struct{}
}

func (e *entry) markEnded(may func() bool) (remains, bool) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.ended || !may() {
		return remains{}, false
	}
	held := remains{e.created, e.tracks, e.members, e.seats}
	e.ended, e.members, e.seats = true, nil, nil
	return held, true
}

func (e *entry) announceEnd(reason error) {
	if e.replaced.Load() {
		e.local.dispatch(room.RoomCrashed{ID: e.id, Reason: room.ErrReplaced})
		return
	}
	if errors.Is(reason, actor.ErrNormal) {
		e.local.dispatch(room.RoomDeleted{ID: e.id})
		return
	}
	if e.suspends(reason) {
		e.local.quietEvents(room.RoomCrashed{ID: e.id, Reason: reason})
		return
	}
	level := slog.LevelWarn
	if errors.Is(reason, actor.ErrShutdown) {
		level = slog.LevelDebug // the node stops: one line per room says nothing
	}
	e.log(level, "Process %s is down with reason: %s", e.id, reason)
	e.local.dispatch(room.RoomCrashed{ID: e.id, Reason: reason})
}

// countPeers reports false when the room has ended already.
func (e *entry) countPeers(delta int) bool {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.peers += delta
	return !e.ended
}

// join and part keep the members that must be let go when the room is killed.
// join reports false when the room has ended already.
func (e *entry) join(m *member) bool {
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.ended {
		return false
	}
	if e.members == nil {
		e.members = map[*member]struct{}{}
	}
	e.members[m] = struct{}{}
	return true
}

func (e *entry) part(m *member) {
	e.mu.Lock()
	defer e.mu.Unlock()
	delete(e.members, m)
}

// seat and unseat do the same for components.
func (e *entry) seat(m *seated) bool {
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.ended {
		return false
	}
	if e.seats == nil {
		e.seats = map[*seated]struct{}{}
	}
	e.seats[m] = struct{}{}
	return true
}

func (e *entry) unseat(m *seated) {
	e.mu.Lock()
	defer e.mu.Unlock()
	delete(e.seats, m)
}

func (e *entry) actor() actor.PID {
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.pid
}

// addTracks counts delta forwarded tracks of this room, while it lives.
func (e *entry) addTracks(delta int) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if !e.ended {
		e.tracks += delta
		e.local.tracks.Add(int64(delta))
	}
}

func (e *entry) hasEnded() bool {
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.ended
}

// name is roomattr.Name. It never changes, but a part gets its attributes after its start, and an
// ended room has none.
func (e *entry) name() string {
	if known := e.knownName.Load(); known != nil {
		return *known
	}

	r := e.snap.Load()
	if r == nil || r.header.Attributes[roomattr.Description] == "" {
		return ""
	}
	name := roomattr.Name(string(e.id), r.header.Attributes)
	e.knownName.Store(&name)
	return name
}

// log writes a line with the room's id, formatted only when it is wanted.
func (e *entry) log(level slog.Level, format string, args ...any) {
	if e.logs(level) {
		e.write(level, fmt.Sprintf(format, args...))
	}
}

// logPeer writes a line with the room's and a peer's id.
func (e *entry) logPeer(level slog.Level, peer, format string, args ...any) {
	if e.logs(level) {
		e.write(level, fmt.Sprintf(format, args...), slog.String("peer_id", peer))
	}
}

func (e *entry) logLine(line roomrecord.Line) {
	if line.Peer == "" {
		e.write(line.Level, line.Text)
	} else {
		e.write(line.Level, line.Text, slog.String("peer_id", line.Peer))
	}
}

func (e *entry) logs(level slog.Level) bool {
	return e.local.logger.Enabled(context.Background(), level)
}

func (e *entry) write(level slog.Level, line string, attrs ...slog.Attr) {
	logx.Line(e.local.logger, level, line, append([]slog.Attr{slog.String("room_id", string(e.id)), room.NameAttr(e.name())}, attrs...)...)
}
