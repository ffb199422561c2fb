// Package bus carries notifications and metrics reports between the nodes and to the subscribers of this one.
//
// Invariant: all subscribers see one order, and each notification once, in the order of its origin. The
// Resender repeats what a broken connection between Fjord nodes has lost, or reports the gap.
package bus

import (
	"context"
	"encoding/json"
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/fjord-media/fjord/cluster/internal/fishjam"
	"github.com/fjord-media/fjord/internal/base/run"
	"github.com/fjord-media/fjord/internal/room"
)

// announceWait bounds the wait for the announcement of a room before a client
// learns of the room itself.
const announceWait = 10 * time.Millisecond

// Notification is what happened somewhere in the cluster: an event of a room,
// or one second's metrics report of a node.
type Notification struct {
	Event   room.Event // nil: a metrics report
	Metrics string     // JSON text; "" with an event
	Origin  string     // node it comes from; "" on a node that is not distributed
	// Own says that it comes from this node. Webhooks are sent for own events
	// only: each room's by its owner.
	Own bool
	// Quiet marks an event of PublishQuietly.
	Quiet bool
}

// Bus carries the notifications of all nodes to the subscribers of this one,
// each once and in the order of their origin. Room events of this node go in by
// Publish; cluster.Start connects the bus with the other nodes.
type Bus struct {
	mu   sync.Mutex // held while a notification is handed out: all see one order
	self string
	subs []*listener
	tap  func(room.Event) // what the cluster itself wants to know of own events
	out  Outward          // nil: not distributed

	divert atomic.Pointer[func(room.Event) bool] // see Port.Divert
}

type listener struct{ fn func(Notification) }

// Outward sends to the other nodes.
type Outward interface {
	// Event sends an event of this node to all.
	Event(e room.Event)
	// Metrics sends a report to all but those that want none.
	Metrics(report string)
	// Sent waits until what was sent before is on its way to all that read, or ctx
	// is done.
	Sent(ctx context.Context)
}

// New makes a bus that carries the notifications of this node only.
func New() *Bus { return &Bus{tap: func(room.Event) {}} }

// Publish takes an event of a room of this node: give it to
// room.LocalOptions.Events. It does not block.
func (b *Bus) Publish(e room.Event) {
	if divert := b.divert.Load(); divert != nil && (*divert)(e) {
		return
	}
	if crashed, ok := e.(room.RoomCrashed); ok && errors.Is(crashed.Reason, room.ErrReplaced) {
		b.PublishQuietly(e) // a backend would take it for the end of the newer room
		return
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	b.tap(e)
	b.hand(Notification{Event: e, Origin: b.self, Own: true})
	if b.out != nil {
		b.out.Event(e)
	}
}

// PublishQuietly takes an event that the backend does not get, because its room stops and returns.
// The other nodes learn only of the return, so that they can report a later crash.
func (b *Bus) PublishQuietly(e room.Event) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.tap(e)
	b.hand(Notification{Event: e, Own: true, Quiet: true})
	if _, returns := e.(room.RoomCreated); returns && b.out != nil {
		b.out.Event(e)
	}
}

// PublishMetrics takes this node's metrics report, a JSON object. The cluster
// calls it each second with what Options.Metrics gives.
func (b *Bus) PublishMetrics(report map[string]any) {
	text, err := json.Marshal(report)
	if err != nil || report == nil {
		text = []byte("{}")
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	b.hand(Notification{Metrics: string(text), Origin: b.self, Own: true})
	if b.out != nil {
		b.out.Metrics(string(text))
	}
}

// Subscribe calls fn for each notification from now on, one at a time, until
// cancel is called. fn must not block, nor call the Bus.
func (b *Bus) Subscribe(fn func(Notification)) (cancel func()) {
	l := &listener{fn}
	b.mu.Lock()
	defer b.mu.Unlock()
	b.subs = append(slices.Clone(b.subs), l)
	return func() {
		b.mu.Lock()
		defer b.mu.Unlock()
		b.subs = slices.DeleteFunc(slices.Clone(b.subs), func(x *listener) bool { return x == l })
	}
}

// hand gives a notification to all subscribers. Call with mu held.
func (b *Bus) hand(n Notification) {
	for _, l := range b.subs {
		_ = run.Item("notification", "", func() { l.fn(n) })
	}
}

// Port is the side of a Bus that faces the other nodes. It is a type of its own because Bus is public in package cluster.
type Port struct {
	*Bus
	AnnounceWait time.Duration // bounds Announced
}

// PortOf makes one.
func PortOf(b *Bus) *Port { return &Port{b, announceWait} }

// Divert gives fn the events of local rooms first. It keeps those for which it reports true.
func (b *Port) Divert(fn func(room.Event) bool) { b.divert.Store(&fn) }

// Relay has fn hand out notifications of other nodes, while nobody else hands out any.
func (b *Port) Relay(fn func(tell func(Notification))) {
	b.mu.Lock()
	defer b.mu.Unlock()
	fn(b.hand)
}

// Broadcast sends an event to the other nodes only.
func (b *Port) Broadcast(e room.Event) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.out != nil {
		b.out.Event(e)
	}
}

// Announced waits until the other nodes will receive what was published, even if
// this process is killed next: bounded by AnnounceWait.
func (b *Port) Announced() { b.flush(b.AnnounceWait) }

// flush waits until what was published has been handed to the connections.
func (b *Port) flush(limit time.Duration) {
	b.mu.Lock()
	out := b.out
	b.mu.Unlock()
	if out == nil {
		return
	}
	ctx, cancel := context.WithTimeout(context.Background(), limit)
	defer cancel()
	out.Sent(ctx)
}

// Connect joins the bus with a cluster. out is nil when nothing is sent to other nodes.
func (b *Port) Connect(self string, tap func(room.Event), out Outward) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.self, b.tap, b.out = self, tap, out
}

// Times of what Fjord nodes say about reports. A node that was told nothing of late
// sends them: nobody misses any because a message was lost.
const (
	repeatEvery = 10 * time.Second
	refusedFor  = 30 * time.Second
)

// Reports knows which nodes want the metrics reports that each node sends every
// second. Nodes of the original always get them. Fjord nodes say when nobody
// listens there: the report of a busy room is large.
type Reports struct {
	Bus       *Bus
	PubSub    *fishjam.PubSub       // nil: standalone
	Metrics   func() map[string]any // makes the report; nil: an empty one
	Listening func() bool           // whether a subscriber wants reports here; nil: always

	mu       sync.Mutex
	refused  map[string]time.Time // by node, when it said so last
	lastTold bool                 // what this node has told the others last
	at       time.Time            // and when
}

// Set notes what another Fjord node says.
func (a *Reports) Set(node string, wants bool, now time.Time) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if wants {
		delete(a.refused, node)
		return
	}
	if a.refused == nil {
		a.refused = map[string]time.Time{}
	}
	a.refused[node] = now
}

// Forget forgets a node that is not connected any more.
func (a *Reports) Forget(node string) {
	a.mu.Lock()
	defer a.mu.Unlock()
	delete(a.refused, node)
}

// Refuses says whether a node wants no reports.
func (a *Reports) Refuses(node string, now time.Time) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	at, ok := a.refused[node]
	return ok && now.Sub(at) < refusedFor
}

// local says whether somebody listens on this node, and whether the others are to be
// told.
func (a *Reports) local(now time.Time) (wants, tell bool) {
	wants = a.Listening == nil || a.Listening()
	a.mu.Lock()
	defer a.mu.Unlock()
	if wants == a.lastTold && now.Sub(a.at) < repeatEvery {
		return wants, false
	}
	a.lastTold, a.at = wants, now
	return wants, true
}

// Send sends this node's metrics report to those who want it.
func (a *Reports) Send(now time.Time) {
	refuses := func(node string) bool { return a.Refuses(node, now) }
	wants, tell := a.local(now)
	if tell && a.PubSub != nil {
		a.PubSub.TellReports(wants)
	}
	if !wants && (a.PubSub == nil || !a.PubSub.MetricsWanted(refuses)) {
		return
	}
	var report map[string]any
	if a.Metrics != nil {
		report = a.Metrics()
	}
	a.Bus.PublishMetrics(report)
}

// Outward is nil without a PubSub.
func (a *Reports) Outward() Outward {
	if a.PubSub == nil {
		return nil
	}
	return outgoing{a.PubSub, a}
}

// outgoing sends what the bus has to other nodes.
type outgoing struct {
	*fishjam.PubSub
	audience *Reports
}

func (o outgoing) Metrics(report string) {
	now := time.Now()
	o.PubSub.Metrics(report, func(node string) bool { return o.audience.Refuses(node, now) })
}
