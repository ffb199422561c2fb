package bus

import (
	"sync"
	"time"

	"github.com/fjord-media/fjord/cluster/internal/fishjam"
)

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
	Listening func() bool           // whether somebody wants reports here; nil: always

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

// Forget forgets a node that is not linked any more.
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
