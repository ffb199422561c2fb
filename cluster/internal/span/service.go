// Package span runs rooms that span nodes and survive them (FJ_ROOM_ROUTING=spanning).
//
// Package replica knows what each room is. This one connects it with the world: it hears other
// nodes, takes websockets to their seat, and keeps for each room a part on this node, an ordinary
// local room with the peers and components whose media are here.
package span

import (
	"context"
	"log/slog"
	"sync"
	"time"

	"github.com/fjord-media/fjord/cluster/internal/outbox"
	"github.com/fjord-media/fjord/cluster/internal/replica"
	"github.com/fjord-media/fjord/internal/run"
	"github.com/fjord-media/fjord/room"
)

const (
	tickPeriod = 100 * time.Millisecond
	scanPeriod = time.Second // of all rooms
)

// Relay carries media between nodes; *sfu.Relay is one. No method blocks.
type Relay interface {
	// Start gives it the way to other relays.
	Start(self string, send func(node string, message []byte))
	Receive(node string, message []byte)
	// Connect has it keep a trunk to a node. It is called again when messages may have been lost.
	Connect(node string)
	Disconnect(node string)
	// Share says with which nodes a room exchanges media.
	Share(room string, nodes []string)
	// Synced reports whether the room has their endpoints and tracks by now.
	Synced(room string) bool
	Trunks() []room.Trunk
}

// Options of New. The functions must not block, nor call the Service.
type Options struct {
	Self     replica.Node
	Local    *room.Local
	Relay    Relay
	Webhooks Webhooks
	Region   string
	Address  string // FJ_HOST
	PeerHost string // FJ_PEER_HOST
	// Post sends a message to the Service of another node, if that has one.
	Post func(name string, message []byte) error
	// Dead reports whether there is proof of a node's end.
	Dead func(name string) bool
	// Cordoned reports whether a node gets peers and rooms only when no other node can take them.
	Cordoned func(name string) bool
	// Full reports whether the node should get no more peers.
	Full   func() bool
	Notify func(replica.Notification)
	Group  *run.Group
	Logger *slog.Logger
}

// Service is this node's share in all spanning rooms.
type Service struct {
	opts    Options
	started time.Time
	links   *links
	doors   *doors
	// stopDelivering leaves the webhooks that wait to other nodes.
	stopDelivering func()

	// mu is never held while the local rooms are asked: their events take it.
	mu        sync.Mutex
	replica   *replica.Replica
	outbox    *outbox.Outbox
	members   *members
	parts     map[room.ID]*part
	hosted    int // rooms whose home is here
	takeovers Takeovers
	scanAt    time.Time
	beatAt    time.Time
	leaving   bool
}

// Takeovers counts the rooms that this node has taken over from lost ones.
type Takeovers struct {
	Count int
	Took  time.Duration // from the last sign of life of their homes, summed up
}

// New makes a Service, which runs as long as Options.Group.
func New(opts Options) *Service {
	s := &Service{opts: opts, started: time.Now(), links: newLinks(opts.Post), members: newMembers(), parts: map[room.ID]*part{}}
	s.replica, s.doors = replica.New(opts.Self, world{s}), newDoors(s)
	delivering, stop := context.WithCancel(context.Background()) // the last node delivers after its Group has ended
	s.outbox, s.stopDelivering = outbox.New(outboxWorld{world{s}, delivering}), stop
	opts.Relay.Start(opts.Self.Name(), func(name string, message []byte) { s.links.send(envelope{Relay: message}, name) })
	opts.Group.Go("spanning rooms", s.run)
	return s
}

func (s *Service) run(ctx context.Context) error {
	ticker := time.NewTicker(tickPeriod)
	defer ticker.Stop()
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-ticker.C:
			s.tick(time.Now())
		}
	}
}

func (s *Service) tick(now time.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.leaving {
		return
	}
	changed := s.watchMembers(now)
	if changed || now.After(s.beatAt) {
		s.beatAt = now.Add(beatPeriod)
		s.beat(now)
	}
	s.sync()
	s.outbox.Tick()
	if changed || now.After(s.scanAt) {
		s.scanAt = now.Add(scanPeriod)
		if s.replica.Tick(replica.Conditions{Draining: s.Draining(), Remember: s.members.remember()}) {
			s.scanAt = now
		}
	}
}

// Leave hands this node's rooms to the others and sends its clients there. On the last node the
// rooms end. The local rooms are to be stopped next.
func (s *Service) Leave(crashed bool) {
	s.Evacuate(crashed)
	s.await(context.Background(), webhookGrace, s.outbox.Empty)
	s.mu.Lock()
	defer s.mu.Unlock()
	s.leaving = true
	s.leaveWebhooks()
	s.links.send(envelope{Goodbye: true}, s.members.linked()...)
}

// Evacuate is Leave for a node that stays up, draining.
func (s *Service) Evacuate(crashed bool) {
	s.opts.Local.Drain(true)
	s.mu.Lock()
	defer s.mu.Unlock()
	s.beat(time.Now())
	s.replica.Leave(crashed)
	for id, p := range s.parts {
		if _, survives := s.replica.Home(id); survives {
			for _, c := range p.connections {
				c.Close(closeRestart, reasonMoved)
			}
		}
	}
}

// Takeovers are those since the start.
func (s *Service) Takeovers() Takeovers { return locked(s, func() Takeovers { return s.takeovers }) }

// Shared counts the rooms in which this node exchanges media with others.
func (s *Service) Shared() (n int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for id := range s.parts {
		if len(s.replica.Nodes(id)) > 1 {
			n++
		}
	}
	return n
}

// Occupied counts the rooms that this node owns or carries peers of.
func (s *Service) Occupied() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	n := s.hosted
	for id, p := range s.parts {
		if home, _ := s.replica.Home(id); home != s.opts.Self && len(p.connections)+len(p.joining) > 0 {
			n++
		}
	}
	return n
}

func locked[T any](s *Service, fn func() T) T {
	s.mu.Lock()
	defer s.mu.Unlock()
	return fn()
}

// await polls a condition, with s.mu held, until it holds or the time is over.
func (s *Service) await(ctx context.Context, limit time.Duration, holds func() bool) {
	for end := time.Now().Add(limit); !locked(s, holds) && ctx.Err() == nil && time.Now().Before(end); {
		time.Sleep(10 * time.Millisecond)
	}
}

// world is the Service as its replica sees it. s.mu is held.
type world struct{ *Service }

func (world) Now() time.Time                           { return time.Now() }
func (w world) Heard() map[replica.Node]replica.Member { return w.members.heard }
func (w world) Changed(id room.ID)                     { w.schedule(id) }

func (w world) Cordoned(n replica.Node) bool { return w.opts.Cordoned(n.Name()) }

func (w world) Dead(n replica.Node) bool {
	return n != w.opts.Self && (n.Name() == w.opts.Self.Name() || w.members.dead(n, w.started))
}

func (w world) Send(to replica.Node, m replica.Message) {
	if _, heard := w.members.heard[to]; heard || m.Report == nil { // reports are repeated, and would pile up
		w.links.send(envelope{Replica: &m}, to.Name())
	}
}

func (w world) Broadcast(m replica.Message) {
	w.links.send(envelope{Replica: &m}, w.members.linked()...)
}

func (w world) Notify(n replica.Notification) {
	if n.To&replica.Metrics != 0 {
		switch n.Event.(type) {
		case room.RoomCreated:
			w.hosted++
		case room.RoomDeleted, room.RoomCrashed:
			w.hosted--
		}
	}
	w.addWebhook(n)
	w.opts.Notify(n)
}

func (w world) TookOver(id room.ID, from replica.Node) {
	w.takeovers.Count++
	if m := w.members.byName[from.Name()]; m != nil {
		w.takeovers.Took += time.Since(m.heardAt)
	}
	w.opts.Logger.Info("Took over a room of a lost node", "room_id", id, "node", from.Name())
}
