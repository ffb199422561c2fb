package delivery

import (
	"context"
	"errors"
	"maps"
	"net/http"
	"slices"
	"time"

	"github.com/fjord-media/fjord/internal/base/run"
	"github.com/fjord-media/fjord/internal/events/eventlog"
	"github.com/fjord-media/fjord/internal/room"
)

const (
	// survivorWait is how long the other nodes have to report a crash, before the restarted node does.
	survivorWait = 10 * time.Second
	// absenceWait is how long the nodes of the previous run have to return with their logs.
	absenceWait = 70 * time.Second
	// closingRounds bounds the attempts while a node, such as one of Fishjam, cannot say what it has reported.
	closingRounds = 30
)

// closeInCluster covers the end of all nodes. Otherwise a survivor has reported the rooms, or serves them.
// The closing events can then come absenceWait after the start, and a node that starts alone sends them only after
// its first request. They are missing if the log has dropped the matching peer_connected or room_created. A connection
// gets no report if its node is lost with its disk, at the same time as the one node that has a copy.
func (p *previousRun) closeInCluster(ctx context.Context, ids map[string]bool) {
	for round, turn := 0, 0; len(ids) > 0 && round < turn+closingRounds; {
		select {
		case <-ctx.Done():
			return
		case <-time.After(survivorWait):
		}
		view := closingView{p.opts.Nodes.Self().Node, p.origins, p.opts.Cluster().RespondingRuns(), p.reached.Load(), time.Since(p.opts.Began)}
		if p.opts.Cluster().CatchingUp() || !view.decides() {
			continue
		}
		turn = view.turn()
		maps.DeleteFunc(ids, func(id string, _ bool) (closed bool) {
			_ = run.Item("room", id, func() { closed = ctx.Err() == nil && p.closeRoom(ctx, id, round >= turn) })
			return closed
		})
		round++
	}
	if ctx.Err() != nil {
		return
	}
	if len(ids) > 0 {
		p.opts.Logger.Slog("main").Warn("Some nodes have no event log or do not respond, so rooms that ended in the crash may lack room_crashed", "rooms", len(ids))
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.finish()
}

// closeRoom reports false if it cannot decide yet. With forOthers it also closes what other nodes have logged.
func (p *previousRun) closeRoom(ctx context.Context, id string, forOthers bool) bool {
	now, err := p.opts.Cluster().Anywhere().Get(ctx, room.ID(id))
	exists := err == nil
	if !exists && !errors.Is(err, room.ErrNotFound) {
		return false
	}
	// A later room may have the same id. Only a spanning room continues on another node.
	earlier := func(r eventlog.Record) bool {
		return p.local[r.Stream] || r.At < p.opts.Began.UnixMilli() && (p.opts.Spans || !exists)
	}
	ended := func(r eventlog.Record, peer string) bool {
		return earlier(r) && !slices.ContainsFunc(now.Peers, func(x room.Peer) bool { return x.ID == peer && x.Status == room.Connected })
	}
	if exists && !p.hasEnded(id, ended) {
		p.forget(id)
		return true
	}
	open, complete := p.events.unfinishedRoom(ctx, id)
	if !complete {
		return false
	}
	if open != nil {
		open.KeepJoins(ended)
	}
	continues := open == nil || exists || !earlier(open.Last)
	due := open != nil && (!continues || !open.Empty())
	if due && !forOthers && !p.local[open.Latest().Stream] {
		return false
	}
	if !due {
		p.forget(id)
		return true
	}
	translated := p.events.unfinishedTranslations(ctx, id)
	p.mu.Lock()
	defer p.mu.Unlock()
	p.report(open, translated, continues)
	delete(p.rooms, id)
	return true
}

// hasEnded reports whether this node's log lacks the end of a connection that has ended. That saves
// reading the logs of all nodes for most rooms.
func (p *previousRun) hasEnded(id string, ended func(eventlog.Record, string) bool) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	open := p.rooms[id]
	if open != nil {
		open.KeepJoins(ended)
	}
	return open != nil && !open.Empty()
}

func (p *previousRun) forget(id string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	delete(p.rooms, id)
}

// noteRequests ignores health checks, which also come from the node's own machine.
func (p *previousRun) noteRequests(next http.Handler) http.Handler {
	if !p.pending.Load() {
		return next
	}
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if !p.reached.Load() && !slices.Contains([]string{"/livez", "/readyz", "/health"}, r.URL.Path) {
			p.reached.Store(true)
		}
		next.ServeHTTP(w, r)
	})
}
