// Package agents serves LiveKit's agent workers and AgentDispatchService.
//
// Each node sends the list of its workers to all others. A room's owner chooses a worker by package
// dispatch. The worker's node then makes the offer, writes the job's record and assigns the job.
package agents

import (
	"context"
	"crypto/rand"
	"log/slog"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/fjord-media/fjord/http/internal/livekit/auth"
	"github.com/fjord-media/fjord/http/internal/livekit/dispatch"
	"github.com/fjord-media/fjord/http/internal/metrics"
	"github.com/fjord-media/fjord/internal/base/logx"
	"github.com/fjord-media/fjord/internal/base/run"
	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/rules/project"
	"github.com/fjord-media/fjord/internal/state/nodes"
	"github.com/fjord-media/fjord/internal/state/sharedrecord"
)

// callLimit bounds a request to another node.
const callLimit = 5 * time.Second

// Cluster is what a Service needs of a node that has started.
type Cluster struct {
	Nodes nodes.Cluster
	// Rooms reads and changes each room at its owner.
	Rooms room.Service
	// Hosted reads without waiting for the network. Its List has the rooms that this node owns.
	Hosted room.Service
	Owns   func(room.ID) bool
}

// Service is a node's part in running agents. It is a prometheus.Collector.
type Service struct {
	metrics.Collectors

	keys     auth.Keys
	group    *run.Group
	log      *slog.Logger
	warnings *logx.Repeats
	cluster  Cluster
	workers  registry
	owner    *owner
	leases   *leases
	jobs     prometheus.Counter
	failures *prometheus.CounterVec
}

// Open makes a Service that ends with the group. Only Notify, RoomEnded and Handlers may be used before Start.
func Open(keys auth.Keys, group *run.Group, o sharedrecord.Options) (*Service, error) {
	o.Transient = true
	records, err := sharedrecord.Open[lease]("agent_lease", o)
	if err != nil {
		return nil, err
	}

	s := &Service{
		keys: keys, group: group, log: o.Logger, warnings: logx.NewRepeats(o.Logger),
		workers:  registry{byID: map[string]*worker{}, reports: map[project.ID][]report{}, changed: make(signal, 1)},
		jobs:     prometheus.NewCounter(prometheus.CounterOpts{Name: "fjord_livekit_agent_jobs_total", Help: "Jobs assigned to the agent workers of this node"}),
		failures: prometheus.NewCounterVec(prometheus.CounterOpts{Name: "fjord_livekit_agent_failures_total", Help: "Offers and jobs of agents that have failed"}, []string{"cause"}),
	}
	for _, c := range []dispatch.Cause{dispatch.Refused, dispatch.NoResponse, dispatch.NotAssigned, dispatch.NotJoined, dispatch.JobLost, dispatch.JobFailed, dispatch.Duplicate} {
		s.failures.WithLabelValues(string(c))
	}
	s.owner = newOwner(s)
	s.leases = &leases{s: s, records: records, wake: make(signal, 1), ended: map[room.ID]string{}}
	s.Collectors = metrics.Collectors{
		s.jobs, s.failures,
		metrics.Gauge("fjord_livekit_agent_workers", "Agent workers registered at this node", func() float64 { return float64(len(s.workers.roster().Workers)) }),
		metrics.Gauge("fjord_livekit_agent_dispatches_waiting", "Dispatches in this node's rooms that need a job", func() float64 { return float64(s.owner.waiting.Load()) }),
	}
	return s, nil
}

// Start begins to dispatch.
func (s *Service) Start(c Cluster) {
	s.cluster = c
	s.group.GoCritical("agent dispatch", s.owner.run)
	s.group.GoCritical("agent workers", s.announce)
	s.group.GoRestarting("agent leases", s.leases.run)
}

// Notify takes the events of all rooms. It does not block.
func (s *Service) Notify(e room.Event) {
	if !s.keys.InUse() {
		return
	}

	switch e.(type) {
	case room.RoomCreated:
		s.owner.revisit(e.Room())
	case room.PeerConnected, room.PeerDisconnected, room.PeerDeleted:
		if dispatch.IsAgent(room.IdentityOf(e)) {
			s.owner.observe(e)
		}
	}
}

// Expected reports whether an agent is about to join a room. It is false if the room cannot be read.
func (s *Service) Expected(ctx context.Context, id room.ID) bool {
	hasWorkers := s.keys.InUse() && s.owner.ask(ctx, s.owner.dispatcher.HasWorkers) // which saves a request to the room's node
	if !hasWorkers {
		return false
	}
	r, err := s.cluster.Rooms.Get(room.WithAttendingPeers(ctx), id)
	records := dispatch.Read(r)
	return err == nil && s.owner.ask(ctx, func() bool { return s.owner.dispatcher.Expects(id, records) })
}

func (s *Service) write(ctx context.Context, id room.ID, changes dispatch.Changes) error {
	return s.cluster.Rooms.Moderate(ctx, id, room.SetAttributes{Changes: changes})
}

func newID() string { return rand.Text()[:12] }

// signal wakes a loop. Its capacity is 1.
type signal chan struct{}

func (s signal) raise() {
	select {
	case s <- struct{}{}:
	default:
	}
}

// await returns when the signal is raised or ctx is done, and leaves it raised.
func (s signal) await(ctx context.Context) {
	select {
	case <-s:
		s.raise()
	case <-ctx.Done():
	}
}
