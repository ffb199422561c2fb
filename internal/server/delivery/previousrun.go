package delivery

import (
	"context"
	"maps"
	"sync"
	"sync/atomic"
	"time"

	httpapi "github.com/fjord-media/fjord/http"
	"github.com/fjord-media/fjord/internal/base/run"
	"github.com/fjord-media/fjord/internal/events/callreport"
	"github.com/fjord-media/fjord/internal/events/eventlog"
	"github.com/fjord-media/fjord/internal/events/notification"
	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/rooms/roomstore"
	"github.com/fjord-media/fjord/internal/rules/roomattr"
)

// The notes that a spanning node leaves in its log when it stops. They are stored. A node's log may lack
// the last events of other nodes, so without a note it would close again what those have closed.
const (
	stopHandedOver  = "handed over" // a node that stayed has the rooms
	stopLast        = "last"        // no node stayed, and every connection was closed
	stopInterrupted = "interrupted" // a node did not respond, so rooms and connections may be open as after a crash
)

// stopSuspended is the note of a node whose rooms do not span, after Service.StopQuietly.
const stopSuspended = "suspended"

// previousRun is what the log shows as open from before this start. The backend gets the events that
// close whatever of it no longer exists, regardless of how it ended.
//
// A single server does that before its first client. In a cluster, closeInCluster first reads the logs of
// the other nodes, and Precede covers the rooms that are used before then.
type previousRun struct {
	opts   *Options
	events *events
	hooks  *httpapi.Webhooks
	calls  *callreport.Service

	connections callreport.Interrupted
	end         time.Time
	local       map[eventlog.StreamID]bool
	origins     map[string]bool   // the other nodes of which the log has events
	suspended   map[string]bool   // rooms that were open at a graceful stop, and should have been restored
	expired     map[string]bool   // spanning rooms whose last invitation has expired since the stop
	returned    []eventlog.Record // see findReturned
	suspensions suspensions
	reached     atomic.Bool // a client has made a request, so this node is not cut off

	mu         sync.Mutex // taken under the lock of the spanning rooms
	rooms      notification.Unfinished
	translated httpapi.LiveKitUnfinished
	appended   map[string]bool // by event id
	pending    atomic.Bool     // the closing events are not all in the log yet
}

// readEventLog implements Service.ReadEventLog.
func readEventLog(o *Options, events *events, hooks *httpapi.Webhooks, calls *callreport.Service, resumeWebhooks func()) (*previousRun, error) {
	connections, err := calls.ReadInterrupted()
	if err != nil {
		return nil, err
	}
	log := events.log
	p := &previousRun{
		opts: o, events: events, hooks: hooks, calls: calls,
		connections: connections, end: connections.Alive, local: map[eventlog.StreamID]bool{}, origins: map[string]bool{},
		suspended: map[string]bool{}, expired: map[string]bool{}, appended: map[string]bool{},
		rooms: notification.Unfinished{}, translated: httpapi.LiveKitUnfinished{},
	}
	p.pending.Store(true)
	for _, stream := range log.Streams() {
		if p.local[stream.ID] = stream.Local; !stream.Local {
			p.origins[stream.Node] = true
		}
	}
	open, inspects := notification.Unfinished{}, p.mayHaveLeftRooms()
	crashed := notification.Crashed{}
	neverReportsReturns, stoppedQuietly := o.Spans || !o.Config.Dist.Enabled, log.StopNote() == stopSuspended
	for r := range log.Read(eventlog.Query{Essential: true}) {
		_ = run.Item("event", r.ID, func() {
			if neverReportsReturns || stoppedQuietly {
				crashed.Add(r, p.local[r.Stream])
			}
			if report, ok := notification.ReportOf(r); ok {
				p.calls.Restore(report, p.local[r.Stream])
				delete(connections.Reports, report.Connection.ID)
			} else if inspects {
				open.Add(r)
			}
			if at := time.UnixMilli(r.At); p.local[r.Stream] && at.After(p.end) {
				p.end = at
			}
		})
	}
	for id := range open {
		p.suspended[id] = true
	}
	if p.interrupted() || p.opts.Spans { // connections may be open too
		p.load(p.suspended)
		clear(p.suspended)
	}
	p.end = log.CrashTime(p.end)
	p.calls.NoteEviction(log.Usage().EvictedUntil)
	if !log.Crashed() { // a stop has reported them, but the log may no longer have those reports
		clear(connections.Reports)
	}
	resumeWebhooks()

	if neverReportsReturns {
		return p, p.findReturned(crashed)
	}
	if stoppedQuietly {
		p.suspensions.startQuietly(crashed)
	}
	return p, nil
}

// findReturned covers a change from a cluster without spanning rooms, whose stop reports its persistent rooms
// as crashed, to a mode that restores rooms without events.
func (p *previousRun) findReturned(crashed notification.Crashed) error {
	if len(crashed) == 0 {
		return nil
	}
	rooms, err := roomstore.Rooms{Store: p.opts.Store}.LocalAmong(func(id room.ID) bool { _, found := crashed[string(id)]; return found })
	for _, r := range rooms {
		_ = run.Item("room", string(r.ID), func() {
			var peers []room.PeerAdded
			for _, peer := range r.Peers {
				if peer.Visible() {
					shown := peer.Snapshot()
					peers = append(peers, room.PeerAdded{ID: r.ID, Peer: peer.ID, Identity: shown.Identity, Metadata: shown.Metadata})
				}
			}
			described := map[string]string{roomattr.Description: r.Attributes[roomattr.Description].Value}
			if r.Persistent(p.opts.Store.ExpiryTime()) {
				p.returned = append(p.returned, crashed.Return(r.ID, roomattr.Name(string(r.ID), described), peers)...)
			}
		})
	}
	return err
}

// mayHaveLeftRooms is false if the previous run has closed its rooms, or other nodes continue them. After
// the last stop of a spanning cluster, a node in another mode finds out which rooms have returned.
func (p *previousRun) mayHaveLeftRooms() bool {
	log := p.events.log
	switch {
	case p.interrupted():
		return true
	case log.StopNote() == "": // also in the state file of a spanning node of release 0.4.0, which closed no connection
		return p.opts.Spans || len(p.origins) == 0
	}
	return log.StopNote() == stopLast && !p.opts.Spans
}

// interrupted reports whether the previous run has ended before it could close its rooms or hand them over.
func (p *previousRun) interrupted() bool {
	return p.events.log.Crashed() || p.events.log.StopNote() == stopInterrupted
}

// load reads what is open in some rooms, with their tracks and their webhooks in LiveKit's format.
func (p *previousRun) load(ids map[string]bool) {
	if len(ids) == 0 {
		return
	}
	log := p.events.log
	rooms, translated := notification.Unfinished{}, httpapi.LiveKitUnfinished{}
	for r := range log.Read(eventlog.Query{}) {
		if ids[r.Room] {
			_ = run.Item("event", r.ID, func() {
				rooms.Add(r)
				translated.Add(r)
			})
		}
	}
	if !p.interrupted() && log.StopNote() != "" {
		for _, open := range rooms {
			_ = run.Item("room", open.Last.Room, func() { open.KeepJoins(noJoin) })
		}
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	maps.Copy(p.rooms, rooms)
	maps.Copy(p.translated, translated)
}

func noJoin(eventlog.Record, string) bool { return false }

// close follows the restoration of persistent rooms, and precedes the first client.
func (p *previousRun) close() {
	p.events.log.SetStopNote("")
	p.calls.ReportInterrupted(p.connections, p.events.log.Flush)
	for _, r := range p.returned {
		_ = run.Item("event", r.ID, func() { p.hooks.Append(r) })
	}
	p.returned = nil
	maps.DeleteFunc(p.suspended, func(id string, _ bool) bool { return p.opts.Rooms().Has(room.ID(id)) })
	p.load(p.suspended)
	p.mu.Lock()
	defer p.mu.Unlock()
	undecided := map[string]bool{}
	for id, open := range p.rooms {
		_ = run.Item("room", id, func() {
			restored := !p.opts.Spans && p.opts.Rooms().Has(room.ID(id))
			if p.opts.distributed() && !restored {
				undecided[id] = true
				return
			}
			open.KeepJoins(func(r eventlog.Record, _ string) bool { return !p.opts.distributed() || p.local[r.Stream] })
			p.report(open, p.translated, restored)
			delete(p.rooms, id)
		})
	}
	if len(undecided) == 0 {
		p.finish()
		return
	}
	p.opts.Group.Go("closing events", func(ctx context.Context) error {
		p.closeInCluster(ctx, undecided)
		return nil
	})
}

// finish notes that nothing is left to close. p.mu is held.
func (p *previousRun) finish() {
	p.rooms, p.translated, p.appended = nil, nil, nil
	p.pending.Store(false)
	p.events.log.CrashReported()
}

// report closes the connections of a room, and the room unless it continues. p.mu is held.
func (p *previousRun) report(open *notification.UnfinishedRoom, translated httpapi.LiveKitUnfinished, continues bool) {
	id := open.Last.Room
	records := append(translated.Close(id, p.opts.Began, continues, open.Connected), open.Disconnects(p.end)...)
	if !continues && p.expired[id] {
		records = append(records, open.Finish(p.opts.Began, false)...)
	} else if !continues {
		records = append(records, open.Finish(p.end, true)...)
	}
	for _, r := range records {
		if !p.appended[r.ID] {
			p.appended[r.ID] = true
			p.hooks.Append(r)
		}
	}
}

// Precede is called before this node logs an event, so that an earlier connection or room with the same id
// is closed first. Nodes have run without a break since a time, and close whatever began after it.
func (p *previousRun) Precede(e room.Event, since time.Time) {
	if !p.pending.Load() {
		return
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	id := string(e.Room())
	open := p.rooms[id]
	if open == nil || open.Last.At >= since.UnixMilli() {
		return
	}
	// The event proves only the end of its own subject. This node may be cut off from a running call.
	switch e := e.(type) {
	case room.PeerConnected:
		p.report(open.Take(e.Peer), p.translated, true)
	case room.PeerDeleted:
		p.report(open.Take(e.Peer), p.translated, true)
	case room.RoomDeleted, room.RoomCrashed:
		p.report(open, p.translated, true)
		delete(p.rooms, id)
	case room.RoomCreated:
		p.report(open, p.translated, false)
		delete(p.rooms, id)
	}
}

// received takes an event of another node, which may have closed something first.
func (p *previousRun) received(r eventlog.Record) {
	if p.pending.Load() {
		p.mu.Lock()
		defer p.mu.Unlock()
		p.rooms.End(r)
	}
}

// Expired takes the spanning rooms that were not restored because of their invitations. It precedes close.
func (p *previousRun) Expired(ids []room.ID) {
	for _, id := range ids {
		p.expired[string(id)] = true
	}
	p.load(p.expired)
}

// Stopped is called when a spanning node has handed over its rooms, or as one of the last has closed them.
func (p *previousRun) Stopped(last bool) {
	if p.pending.Load() { // the next start must look again
		return
	}
	note := stopHandedOver
	if last {
		note = stopLast
	}
	p.events.log.SetStopNote(note)
}

// Interrupted is called instead of Stopped, and makes the next start send the missing closing events.
func (p *previousRun) Interrupted() { p.events.log.SetStopNote(stopInterrupted) }
