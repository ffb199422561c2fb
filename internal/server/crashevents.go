package server

import (
	"context"
	"errors"
	"slices"
	"time"

	httpapi "github.com/fjord-media/fjord/http"
	"github.com/fjord-media/fjord/internal/callreport"
	"github.com/fjord-media/fjord/internal/eventcluster"
	"github.com/fjord-media/fjord/internal/eventlog"
	"github.com/fjord-media/fjord/internal/notification"
	"github.com/fjord-media/fjord/room"
)

const (
	// survivorWait is how long the other nodes have to report a crash, before the restarted node does.
	survivorWait = 10 * time.Second
	// closingRounds bounds the attempts while a node, such as one of Fishjam, cannot say what it has reported.
	closingRounds = 30
)

// previousRun is what the last process with this state file left open. After a crash, the backend
// gets the events that close it.
type previousRun struct {
	s           *server
	rooms       notification.Unfinished
	translated  httpapi.LiveKitUnfinished
	connections callreport.Interrupted
	end         time.Time
	local       map[eventlog.StreamID]bool
	hadOthers   bool // the log has events of other nodes
}

// readEventLog restores the call reports and the pending webhooks. It precedes the first event.
func (s *server) readEventLog() (*previousRun, error) {
	connections, err := s.calls.ReadInterrupted()
	if err != nil {
		return nil, err
	}
	log := s.events.log
	p := &previousRun{s: s, rooms: notification.Unfinished{}, connections: connections, end: connections.Alive, local: map[eventlog.StreamID]bool{}}
	p.translated = httpapi.LiveKitUnfinished{}
	for _, stream := range log.Streams() {
		p.local[stream.ID] = stream.Local
		p.hadOthers = p.hadOthers || !stream.Local
	}
	for r := range log.Read(eventlog.Query{Essential: true}) {
		if report, ok := notification.ReportOf(r); ok {
			s.calls.Restore(report, p.local[r.Stream])
			delete(connections.Reports, report.Connection.ID)
		} else if log.Crashed() {
			p.rooms.Add(r)
			p.translated.Add(r)
		}
		if at := time.UnixMilli(r.At); p.local[r.Stream] && at.After(p.end) {
			p.end = at
		}
	}
	p.end = log.CrashTime(p.end)
	s.calls.NoteEviction(log.Usage().EvictedUntil)
	if !log.Crashed() { // a stop has reported them, but the log may no longer have those reports
		clear(connections.Reports)
	}
	s.resumeWebhooks()
	return p, nil
}

// close follows the restoration of persistent rooms, and precedes the first client.
func (p *previousRun) close() {
	s := p.s
	s.calls.ReportInterrupted(p.connections, s.events.log.Flush)
	for id, open := range p.rooms {
		restored := !s.spans() && s.rooms.Has(room.ID(id))
		if s.node == nil || restored {
			open.KeepJoins(func(r eventlog.Record, _ string) bool { return s.node == nil || p.local[r.Stream] })
			p.report(open, p.translated, restored)
			delete(p.rooms, id)
		}
	}
	s.frontend.group.Go("crash events", p.closeInCluster)
}

func (p *previousRun) report(open *notification.UnfinishedRoom, translated httpapi.LiveKitUnfinished, restored bool) {
	p.s.frontend.appendAll(translated.Close(open.Last.Room, p.s.began, restored, open.Connected))
	for _, r := range open.Disconnects(p.end) {
		p.s.frontend.hooks.Append(r)
	}
	if !restored {
		p.s.frontend.hooks.Append(open.Crash(p.end))
	}
}

// closeInCluster covers a crash of all nodes. Otherwise a survivor has reported the rooms, or serves them.
func (p *previousRun) closeInCluster(ctx context.Context) error {
	var ids []string
	for id, open := range p.rooms {
		if p.local[open.Last.Stream] {
			ids = append(ids, id)
		}
	}
	for round := 0; len(ids) > 0 && round < closingRounds; {
		select {
		case <-ctx.Done():
			return nil
		case <-time.After(survivorWait):
		}
		// A node that is cut off would report the end of rooms that continue.
		if !p.s.cluster.CatchingUp() && (!p.hadOthers || len(p.s.cluster.RespondingRuns()) > 0) {
			round++
			ids = slices.DeleteFunc(ids, func(id string) bool { return ctx.Err() == nil && p.closeRoom(ctx, id) })
		}
	}
	if len(ids) > 0 {
		p.s.main.Warn("Some nodes have no event log or do not respond, so rooms that ended in the crash may lack room_crashed", "rooms", len(ids))
	}
	p.s.events.log.CrashReported()
	return nil
}

// closeRoom reports false if it cannot decide yet.
func (p *previousRun) closeRoom(ctx context.Context, id string) bool {
	now, err := p.s.cluster.Anywhere().Get(ctx, room.ID(id))
	exists := err == nil
	if exists && p.rooms[id].Empty() || !exists && !errors.Is(err, room.ErrNotFound) {
		return exists
	}
	rooms := notification.Unfinished{}
	for page := (eventcluster.Page{More: true}); page.More; {
		page = p.s.events.replay.Read(ctx, page.Next, id, eventcluster.MaxPage)
		if len(page.Missing) > 0 {
			return false
		}
		for _, r := range page.Records {
			rooms.Add(r)
		}
	}
	if open := rooms[id]; open != nil {
		open.KeepJoins(func(r eventlog.Record, peer string) bool {
			return p.precedesCrash(r) && !slices.ContainsFunc(now.Peers, func(x room.Peer) bool { return x.ID == peer && x.Status == room.Connected })
		})
		p.report(open, p.s.unfinishedTranslations(ctx, id), exists || !p.precedesCrash(open.Last))
	}
	return true
}

// precedesCrash is false for the events of a later room with the same id, which another node may have.
func (p *previousRun) precedesCrash(r eventlog.Record) bool {
	return p.local[r.Stream] || p.s.spans() && r.At < p.s.began.UnixMilli()
}
