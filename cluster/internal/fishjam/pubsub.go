package fishjam

import (
	"context"
	"errors"
	"log/slog"
	"maps"
	"slices"
	"time"

	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/node"
	"github.com/fjord-media/fjord/node/etf"
	"github.com/fjord-media/fjord/node/global"
	"github.com/fjord-media/fjord/node/pg"
	"github.com/fjord-media/fjord/node/pubsub"
)

// eventQueue is how many notifications of other nodes may wait for our own
// listener, which does not block.
const eventQueue = 1 << 16

// What may wait for another node: of one that stops, the ends of 100,000 rooms.
const (
	peerQueue = 1 << 17
	peerBytes = 32 << 20
)

// Listener takes what other nodes send. It must not block.
type Listener interface {
	// Event is a notification of a room.
	Event(from string, e room.Event)
	// Metrics is one second's report of a node, JSON.
	Metrics(from, report string)

	// What Fjord nodes tell each other.

	// Numbered is an event for a node that has subscribed with package resend.
	Numbered(from string, number int64, message []byte)
	// Webhook is that of a room which its node is about to announce.
	Webhook(from string, id room.ID, url string)
	// WebhooksSent says that the webhooks of a dead node's rooms have been sent.
	WebhooksSent(node string, ids []room.ID)
	// RoomsLost says that young rooms went with their node.
	RoomsLost(node string, ids []room.ID)
	// RoomsMoved says that spanning rooms have a new owner node.
	RoomsMoved(owner string, ids []room.ID)
	// Leaves says that a node shuts down gracefully. With forGood, its disk will not return.
	Leaves(from string, forGood bool)
	// Forget says that somebody has dismissed a lost node.
	Forget(node string)
	// Reports says whether somebody there wants metrics reports.
	Reports(from string, wanted bool)
}

// Audience says which nodes get which form of an event.
type Audience struct {
	Fjords    func() []string        // the connected Fjord nodes
	IsFjord   func(node string) bool // a probe has shown that
	Numbering Numbering              // has the nodes that get numbered events instead
	Replicas  Numbering              // the same for the nodes that need only the events that outlive a room
}

// PubSub are the notifications that servers send each other. With them come the services
// that every node of the original runs beside its rooms: global, and pg's scope of
// Phoenix.PubSub. Jellyfish nodes have a PubSub of another name; it is joined too.
type PubSub struct {
	Audience
	node      *node.Node
	log       *slog.Logger
	listener  Listener
	global    *global.Server
	scope     *pg.Scope
	fishjam   *pubsub.PubSub
	jellyfish *pubsub.PubSub
	fjord     *pubsub.PubSub
}

// StartPubSub starts them; global is left out on a hidden node, which has no
// part in it, and without connectAll, because it connects all nodes.
// What other nodes send comes after Listen.
func StartPubSub(n *node.Node, connectAll bool, audience Audience, log *slog.Logger) (s *PubSub, err error) {
	s = &PubSub{node: n, log: log, Audience: audience}
	defer func() {
		if err != nil {
			err = errors.Join(err, s.Stop(context.Background()))
		}
	}()
	if connectAll && !n.Hidden() {
		if s.global, err = global.Start(n, global.Options{Logger: log.With("part", "global")}); err != nil {
			return s, err
		}
	}
	if s.scope, err = pg.Start(n, pubsub.Scope, pg.WithLogger(log.With("part", "pg"))); err != nil {
		return s, err
	}
	if s.fishjam, err = pubsub.Start(s.scope, pubsub.Options{Name: pubsubFishjam, PeerQueue: peerQueue, PeerBytes: peerBytes, Logger: log}); err != nil {
		return s, err
	}
	if s.jellyfish, err = pubsub.Start(s.scope, pubsub.Options{Name: pubsubJellyfish, PeerQueue: peerQueue, PeerBytes: peerBytes, Logger: log}); err != nil {
		return s, err
	}
	if s.fjord, err = pubsub.Start(s.scope, pubsub.Options{Name: pubsubFjord, PeerQueue: peerQueue, PeerBytes: peerBytes, Logger: log}); err != nil {
		return s, err
	}
	return s, nil
}

func (s *PubSub) servers() []*pubsub.PubSub { return []*pubsub.PubSub{s.fishjam, s.jellyfish, s.fjord} }

// Listen gives l what other nodes send from now on. It is called once.
func (s *PubSub) Listen(l Listener) {
	s.listener = l
	for _, topic := range []string{topicEvents, topicMetrics, topicFjord} {
		s.listen(s.fishjam, topic, func(string) bool { return true })
		// Who is in both groups is heard in the first.
		s.listen(s.jellyfish, topic, func(name string) bool { return !s.inFishjam()[name] })
	}
	for _, topic := range room.Topics() {
		s.listen(s.fjord, topic, func(string) bool { return true })
	}
}

// listen hands the messages of a topic to the listener, for ever.
func (s *PubSub) listen(p *pubsub.PubSub, topic string, want func(node string) bool) {
	again := func(err error) {
		s.log.Error("notifications of other nodes were lost", "topic", topic, "error", err)
		s.listen(p, topic, want)
	}
	_, err := p.Subscribe(topic, func(m pubsub.Message) {
		if reached, ok := m.Term.(drainMarker); ok {
			close(reached)
		} else if m.Node != "" && m.Node != s.node.Name() && want(m.Node) {
			s.receive(m.Node, m.Topic, m.Term)
		}
	}, pubsub.Queue(eventQueue), pubsub.OnEnd(again))
	if err != nil {
		s.log.Debug("no more notifications", "topic", topic, "error", err) // the node stops
	}
}

// groupOf is the pg group of a PubSub.
func groupOf(name string) etf.Atom { return etf.Atom("Elixir." + name + ".Adapter") }

// inFishjam are the nodes in Fishjam's PubSub.
func (s *PubSub) inFishjam() map[string]bool { return s.nodesIn(pubsubFishjam) }

func (s *PubSub) nodesIn(server string) map[string]bool {
	nodes := map[string]bool{}
	for _, pid := range s.scope.Members(groupOf(server)) {
		nodes[string(pid.Node)] = true
	}
	return nodes
}

// receive hands on what another node broadcast.
func (s *PubSub) receive(from, topic string, t etf.Term) {
	switch topic {
	case topicEvents:
		s.receiveEvent(from, t, parseEventWithIdentity)
	case topicMetrics:
		tuple, ok := t.(etf.Tuple)
		if !ok || len(tuple) != 2 || !isAtom(tuple[0], atomMetrics) {
			return
		}
		if report, ok := tuple[1].([]byte); ok {
			s.listener.Metrics(from, string(report))
		}
	case topicFjord:
		receiveFjord(s.listener, from, t)
	default:
		s.receiveEvent(from, t, parseTopicEvent)
	}
}

func (s *PubSub) receiveEvent(from string, t etf.Term, parse func(etf.Term) (room.Event, error)) {
	e, err := parse(t)
	if err != nil {
		s.log.Debug("notification of another node not understood", "node", from, "error", err)
		return
	}
	s.listener.Event(from, e)
}

// Event sends an event to all nodes, or to those that opted in if it has a topic.
// Fjord nodes learn the webhook of a new room first.
func (s *PubSub) Event(e room.Event) {
	if created, ok := e.(room.RoomCreated); ok && created.WebhookURL != "" {
		s.tell(etf.Tuple{atomRoom, []byte(e.Room()), []byte(created.WebhookURL)})
	}
	served := append(s.sendNumbered(e), s.node.Name())
	rest := func(names []string) []string {
		return slices.DeleteFunc(names, func(name string) bool { return slices.Contains(served, name) })
	}
	switch _, fjordsOnly := e.(room.PeerPermissionsUpdated); {
	case room.TopicOf(e) != "":
		for _, name := range rest(slices.Collect(maps.Keys(s.nodesIn(pubsubFjord)))) {
			s.direct(s.fjord, name, room.TopicOf(e), topicTerm(e))
		}
	case fjordsOnly: // Fishjam's subscribers crash on what they do not know
		s.sendEach(rest(s.Fjords()), e)
	default:
		s.sendEach(rest(slices.Collect(maps.Keys(s.inFishjam()))), e)
		for _, name := range rest(s.onlyJellyfish()) {
			s.direct(s.jellyfish, name, topicEvents, eventTerm(productJellyfish, e))
		}
	}
}

// extended reports whether an event has more than Fishjam's term can carry.
func (s *PubSub) extended(e room.Event) bool {
	deleted, _ := e.(room.PeerDeleted)
	created, _ := e.(room.RoomCreated)
	return deleted.Requested || created.Name != "" || room.IdentityOf(e) != room.Identity{} || room.ReasonOf(e) != ""
}

// sendEach sends an event to other nodes, with the identity of its peer to those that can read it.
func (s *PubSub) sendEach(names []string, e room.Event) {
	for _, name := range names {
		term := eventTerm(productFishjam, e)
		if s.extended(e) && s.IsFjord(name) {
			term = withIdentity(term, e)
		}
		s.direct(s.fishjam, name, topicEvents, term)
	}
}

// Metrics sends a report to all nodes but those of which refuses says that they want none.
func (s *PubSub) Metrics(report string, refuses func(node string) bool) {
	term, self := etf.Tuple{atomMetrics, []byte(report)}, s.node.Name()
	for name := range s.inFishjam() {
		if name != self && !refuses(name) {
			s.direct(s.fishjam, name, topicMetrics, term)
		}
	}
	for _, name := range s.onlyJellyfish() {
		s.direct(s.jellyfish, name, topicMetrics, term)
	}
}

// MetricsWanted says whether Metrics would send to anybody.
func (s *PubSub) MetricsWanted(refuses func(node string) bool) bool {
	for name := range s.inFishjam() {
		if name != s.node.Name() && !refuses(name) {
			return true
		}
	}
	return len(s.onlyJellyfish()) > 0
}

// direct sends a message, unless that is nil, to one node.
func (s *PubSub) direct(p *pubsub.PubSub, name, topic string, msg etf.Term) {
	if msg == nil {
		return
	}
	err := p.DirectBroadcast(name, topic, msg)
	if errors.Is(err, pubsub.ErrBadMessage) {
		s.log.Warn("notification not sent", "topic", topic, "error", err)
	} else if err != nil {
		s.log.Debug("message to a node not sent", "node", name, "error", err)
	}
}

// onlyJellyfish are the nodes in Jellyfish's PubSub that are not in Fishjam's.
func (s *PubSub) onlyJellyfish() (names []string) {
	others := s.scope.Members(groupOf(pubsubJellyfish))
	if len(others) <= 1 { // we
		return nil
	}
	known := s.inFishjam()
	for _, pid := range others {
		if !known[string(pid.Node)] {
			names = append(names, string(pid.Node))
		}
	}
	return names
}

// Nodes counts those whose notifications come by Fishjam's PubSub, this one included.
func (s *PubSub) Nodes() int { return len(s.inFishjam()) }

// Queues are those of the other nodes that something was sent to.
func (s *PubSub) Queues() (queues []pubsub.PeerStats) {
	for _, p := range s.servers() {
		queues = append(queues, p.Stats().Peers...)
	}
	return queues
}

// slowPeer is how many notifications may wait for a node that reads.
const slowPeer = 1 << 10

// Sent waits until what was sent before is on its way to all nodes that read, or ctx is done.
func (s *PubSub) Sent(ctx context.Context) {
	for _, p := range s.servers() {
		_ = p.Flush(ctx, slowPeer) // an error means that the time is over
	}
}

// waiting counts what is queued for the other nodes.
func (s *PubSub) waiting() (n int) {
	for _, q := range s.Queues() {
		n += q.Waiting
	}
	return n
}

// Flush waits until what was sent has reached the other nodes, ctx is done, or for
// patience nothing has left: a node that does not read is no reason to stay.
func (s *PubSub) Flush(ctx context.Context, patience time.Duration) {
	left, since := s.waiting(), time.Now()
	for left > 0 && time.Since(since) < patience {
		select {
		case <-ctx.Done():
			return
		case <-time.After(time.Millisecond):
		}
		if n := s.waiting(); n < left {
			left, since = n, time.Now()
		}
	}
	if left > 0 {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	// An answer of each node shows that what was sent before has arrived.
	s.node.Multicall(ctx, s.node.Members(), "erlang", "nodes")
}

// Stop ends what was started.
func (s *PubSub) Stop(ctx context.Context) error {
	var errs []error
	for _, p := range s.servers() {
		if p != nil {
			errs = append(errs, p.Stop(ctx))
		}
	}
	if s.scope != nil {
		errs = append(errs, s.scope.Stop(ctx))
	}
	if s.global != nil {
		errs = append(errs, s.global.Stop(ctx))
	}
	return errors.Join(errs...)
}
