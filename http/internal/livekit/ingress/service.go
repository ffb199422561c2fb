// Package ingress serves LiveKit's Ingress service. An ingress is a record that every node has. Its key
// lets an encoder join a room as a participant, by RTMP or WHIP. The node of that encoder sends the webhooks.
package ingress

import (
	"context"
	"errors"
	"slices"
	"strings"
	"sync"
	"time"

	"golang.org/x/time/rate"

	"github.com/fjord-media/fjord/http/internal/livekit/auth"
	"github.com/fjord-media/fjord/http/internal/livekit/hooks"
	"github.com/fjord-media/fjord/http/internal/livekit/rooms"
	"github.com/fjord-media/fjord/internal/base/run"
	"github.com/fjord-media/fjord/internal/events/eventlog"
	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/services/participant"
	"github.com/fjord-media/fjord/internal/state/nodes"
	"github.com/fjord-media/fjord/internal/state/sharedrecord"
)

const (
	sweepPeriod = 5 * time.Second
	// searchRate is how many unknown keys a second make this node ask the others.
	searchRate = 5
)

var errNodeLost = errors.New("the node that received the stream has stopped")

// Options configure a Service.
type Options struct {
	Records      sharedrecord.Options
	Participants *participant.Host
	AutoCreate   bool
	RoomDefaults rooms.Defaults
	// RTMPURL and WHIPURL are where encoders connect. The first is empty if RTMP is off.
	RTMPURL, WHIPURL string
	Keys             auth.Keys
	WebhookURL       func(room.ID) string  // "": the room has no receiver
	Append           func(eventlog.Record) // queues a webhook, and must not block
}

// Service has the ingresses of a node.
type Service struct {
	options     Options
	definitions sharedrecord.Table[definition]
	streams     *sharedrecord.Set[stream]
	searches    *rate.Limiter
	changed     chan struct{}
	rooms       rooms.Rooms
	tasks       *run.Group

	mu  sync.Mutex       // also keeps webhooks in order
	own map[string]int64 // when the streams that this process receives have started, by ingress
}

// Open reads the stored records.
func Open(o Options) (_ *Service, err error) {
	s := &Service{options: o, searches: rate.NewLimiter(searchRate, searchRate), changed: make(chan struct{}, 1), own: map[string]int64{}}
	if s.definitions, err = sharedrecord.OpenTable[definition]("ingress", o.Records); err == nil {
		s.streams, err = sharedrecord.Open[stream]("ingress_stream", o.Records)
	}
	return s, err
}

// Start comes before the first request and the first encoder.
func (s *Service) Start(tasks *run.Group, all room.Service) {
	s.tasks, s.rooms = tasks, rooms.Rooms{Service: all, Defaults: s.options.RoomDefaults}
	projectChanges := s.options.Keys.Projects.Changes()
	tasks.GoRestarting("ingress changes", func(ctx context.Context) error {
		if !s.options.Keys.AwaitUse(ctx) {
			return nil
		}

		tick := time.NewTicker(sweepPeriod)
		defer tick.Stop()
		for {
			select {
			case <-ctx.Done():
				return nil
			case <-s.changed:
			case <-projectChanges:
				s.deleteOrphans(ctx)
			case <-tick.C:
				s.sweep(ctx)
			}
			s.streams.Send(ctx)
		}
	})
}

// deleteOrphans deletes the ingresses of deleted projects. Every node does so when it learns of a deletion.
func (s *Service) deleteOrphans(ctx context.Context) {
	for _, d := range s.definitions.Having(termInProject) {
		if !s.options.Keys.Projects.Deleted(d.Project) {
			continue
		}

		if err := s.definitions.Delete(ctx, d.ID); err != nil { // it is in force, and the next start repeats it
			s.options.Records.Logger.Warn("Cannot store that the ingress of a deleted project is deleted", "ingress_id", d.ID, "reason", err)
		}
		if last := s.latest(d.ID); last.runs() {
			s.disconnect(ctx, last)
		}
	}
}

func (s *Service) latest(id string) stream {
	if found := s.streams.Local(sharedrecord.Selection{ID: id}); len(found) > 0 {
		return found[0]
	}
	return stream{}
}

// begin first ends the stream that an encoder has replaced, so that the webhooks alternate.
func (s *Service) begin(e *Encoder, peer string) (started int64, end func(error)) {
	s.mu.Lock()
	defer s.mu.Unlock()
	previous := s.latest(e.ID)
	s.finish(e.definition, previous.Started, nil)
	started = max(time.Now().UnixNano(), previous.Started+1)
	s.own[e.ID] = started
	s.notify("ingress_started", e.definition, stream{Ingress: e.ID, Node: s.options.Records.Nodes.Self(), Room: e.RoomID(), RoomSID: e.roomSID, Peer: peer, Started: started})
	return started, func(cause error) {
		s.mu.Lock()
		defer s.mu.Unlock()
		if s.finish(e.definition, started, cause); s.own[e.ID] == started {
			delete(s.own, e.ID)
		}
	}
}

// noteProblem does nothing unless that stream is the latest and runs.
func (s *Service) noteProblem(id string, started int64, problem string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	last := s.latest(id)
	if last.Started == started && last.runs() && last.Problem != problem {
		last.Problem, last.Revision = problem, last.Revision+1
		s.store(last)
	}
}

// NoteRefusal shows why the encoder could not join its room, unless another one publishes. It sends no webhook,
// because no stream has started. It keeps the previous Started, so that it loses against a later stream
// that this node has not received yet.
func (e *Encoder) NoteRefusal(cause error) {
	s := e.service
	s.mu.Lock()
	defer s.mu.Unlock()
	previous := s.latest(e.ID)
	if previous.runs() {
		return
	}
	s.store(stream{
		Ingress: e.ID, Node: s.options.Records.Nodes.Self(), Room: e.RoomID(), Started: max(previous.Started, 1), Ended: max(time.Now().UnixNano(), previous.Ended+1),
		Error: "the encoder cannot join the room: " + strings.ToValidUTF8(cause.Error(), "?"),
	})
}

// finish does nothing unless that stream is the latest and runs. s.mu is held.
func (s *Service) finish(d definition, started int64, cause error) {
	last := s.latest(d.ID)
	if last.Started != started || !last.runs() {
		return
	}
	if last.Ended = max(time.Now().UnixNano(), started); cause != nil {
		last.Error = strings.ToValidUTF8(cause.Error(), "?") // protobuf refuses other text
	}
	s.notify("ingress_ended", d, last)
}

// notify omits the key, because the event log stores webhooks without encryption. s.mu is held.
func (s *Service) notify(event string, d definition, changed stream) {
	s.store(changed)
	d.Key = ""
	if url := s.options.WebhookURL(changed.Room); url != "" {
		s.options.Append(hooks.OfIngress(changed.Room, event, d.describe(changed), url, time.Now()))
	}
}

func (s *Service) store(changed stream) {
	s.streams.Put(changed)
	select {
	case s.changed <- struct{}{}:
	default:
	}
}

// sweep ends the streams that have vanished with their process. For another node, only the node with
// the first name does that. It also disconnects this node's encoders whose ingress is deleted.
func (s *Service) sweep(ctx context.Context) {
	cluster := s.options.Records.Nodes
	self := cluster.Self().Node
	first := !slices.ContainsFunc(cluster.Others(), func(r nodes.Run) bool { return r.Node < self })
	for _, known := range s.streams.Local(sharedrecord.Selection{}) {
		_ = run.Item("ingress", known.Ingress, func() {
			if !known.runs() {
				return
			}
			d, exists := s.definitions.Get(known.Ingress)
			d.ID = known.Ingress
			s.mu.Lock()
			own := s.own[d.ID] == known.Started
			s.mu.Unlock()
			switch {
			case own && !exists:
				s.disconnect(ctx, known)
			case !own && (known.Node.Node == self || first && cluster.Lost(known.Node)):
				s.streams.Fetch(ctx, sharedrecord.Selection{ID: d.ID}) // another node may have ended it
				s.finishLost(d, known.Started)
			}
		})
	}
}

func (s *Service) finishLost(d definition, started int64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.finish(d, started, errNodeLost)
}

func (s *Service) disconnect(ctx context.Context, running stream) {
	err := s.rooms.Service.DeletePeer(ctx, running.Room, running.Peer)
	if err != nil && !errors.Is(err, room.ErrNotFound) && !errors.Is(err, room.ErrPeerNotFound) {
		s.options.Records.Logger.Warn("Cannot disconnect the encoder of a deleted ingress yet", "ingress_id", running.Ingress, "room_id", running.Room, "reason", err)
	}
}
