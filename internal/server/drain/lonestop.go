package drain

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/fjord-media/fjord/internal/component/storage/store"
	"github.com/fjord-media/fjord/internal/room"
)

// loneStop is what a node waits for after a signal if no other media server continues. Every new room
// is refused meanwhile, so it does not wait for what its next start brings back: its
// rooms, their components, and the clients that reconnect by themselves.
type loneStop struct {
	drainedRooms
	*store.Uploads
	// applies reports whether the server is the last, and has stored its rooms. It is checked at each look,
	// because other nodes may come or go during the drain.
	applies func() bool

	mu     sync.Mutex
	lost   []room.ID
	looked time.Time
}

// look finds the rooms whose calls a restart would end, and whether anything runs in them.
func (l *loneStop) look(ctx context.Context) (lost []room.ID, running bool) {
	rooms, err := l.opts.Cluster().Hosted().List(ctx)
	if err != nil {
		return make([]room.ID, max(1, l.drainedRooms.Usage().Rooms)), true
	}
	interrupted := l.cannotResume()
	inCall := func(c room.Component) bool { return c.Type == room.ComponentSIP && c.Properties["call"] != nil }
	for _, r := range rooms {
		if interrupted[r.ID] || slices.ContainsFunc(r.Components, inCall) {
			lost, running = append(lost, r.ID), running || runsAnything(r)
		}
		delete(interrupted, r.ID)
	}

	// The rest are spanning rooms of other owners.
	return slices.AppendSeq(lost, maps.Keys(interrupted)), running || len(interrupted) > 0
}

// recent is look at most once in idleLook, but never an earlier finding that nothing is left.
func (l *loneStop) recent() []room.ID {
	l.mu.Lock()
	defer l.mu.Unlock()
	if len(l.lost) == 0 || time.Since(l.looked) >= idleLook {
		l.lost, _ = l.look(context.Background())
		l.looked = time.Now()
	}
	return l.lost
}

func (l *loneStop) Usage() room.Usage {
	usage := l.drainedRooms.Usage()
	if usage.Rooms > 0 && l.applies() {
		usage.Rooms = max(len(l.recent()), min(1, l.opts.Participants.Expected()))
	}
	return usage
}

func (l *loneStop) Running(ctx context.Context) bool {
	if !l.applies() {
		return l.drainedRooms.Running(ctx)
	}
	_, running := l.look(ctx)
	return running || l.opts.Participants.Expected() > 0
}

func (l *loneStop) WaitsFor(ctx context.Context) []string {
	all := l.drainedRooms.WaitsFor(ctx)
	if !l.applies() {
		return all
	}
	lost := l.recent()
	hosted := map[string]bool{}
	l.opts.Participants.Each(func(activity string, id room.ID) { hosted[activity] = id == "" || len(lost) > 0 })
	all = slices.DeleteFunc(all, func(phrase string) bool {
		kind, _, _ := strings.Cut(phrase, " (")
		return !hosted[kind]
	})
	if len(lost) == 0 {
		return all
	}
	return append(all, fmt.Sprintf("rooms whose calls would not reconnect (%d, such as %s)", len(lost), lost[0]))
}

// Unfinished leaves out the running recordings. They continue after the start.
func (l *loneStop) Unfinished() (n int) {
	if !l.applies() {
		return l.Uploads.Unfinished()
	}
	for _, s := range l.Status() {
		if !s.Writing && !s.Refused {
			n++
		}
	}
	return n
}
