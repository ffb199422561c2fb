// Package callreport keeps a report of each call: the joins and leaves of its participants, and
// the quality of their media.
//
// The unit is a connection, which its media node measures. That node reports its end to all others,
// and copies it to one standby while it lasts, so a report outlives any one node. The event log
// keeps the reports, and this package indexes them in memory. Calls are not stored:
// each request merges the connections that the nodes have.
package callreport

import (
	"context"
	"log/slog"
	"time"

	"github.com/fjord-media/fjord/internal/base/run"
	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/state/nodes"
	"github.com/fjord-media/fjord/internal/state/statestore"
)

// Run identifies one run of a node.
type Run = nodes.Run

// Reply is one node's response to a request.
type Reply = nodes.Reply

// Cluster is the other Fjord nodes.
type Cluster = nodes.Cluster

// Options of New.
type Options struct {
	Limit int // bytes of ended connections
	// Retention is that of the event log, which counts from the end of a connection too.
	Retention time.Duration
	Cluster   Cluster
	Store     *statestore.Store // for the open connections; nil: none
	// Connections are those that last on this node.
	Connections func() []room.PeerReport
	// Publish notifies backends and the other nodes. It must not block.
	Publish func(room.PeerReport)
	Logger  *slog.Logger
}

// Service is the call reports of one node.
type Service struct {
	Options
	store   *store
	standby standby
	ratings ratings
}

// New makes one. Run has to follow.
func New(o Options) *Service {
	return &Service{
		Options: o, store: newStore(o.Limit, o.Retention), standby: standby{copies: map[string]liveCopy{}},
		ratings: ratings{worst: map[string]keptRating{}},
	}
}

// Usage is the state of this node's store.
func (s *Service) Usage() Usage { return s.store.read() }

// Ended takes a connection of this node that has ended. It does not block.
func (s *Service) Ended(r room.PeerReport) {
	r.Connection.Node, r.Connection.WorstRating = s.Cluster.Self().Node, s.ratings.worstOf(r.Connection.ID)
	s.finish(r)
}

func (s *Service) finish(r room.PeerReport) {
	s.store.add(r, true, time.Now())
	s.Logger.LogAttrs(context.Background(), slog.LevelInfo, "peer left", logAttrs(r)...)
	s.Publish(r)
}

// Restore takes a report from the event log, when the node starts.
func (s *Service) Restore(r room.PeerReport, own bool) { s.store.add(r, own, time.Now()) }

// NoteEviction says that Restore may lack the reports up to a time.
func (s *Service) NoteEviction(until time.Time) {
	s.store.mu.Lock()
	defer s.store.mu.Unlock()
	s.store.usage.EvictedUntil = latest(s.store.usage.EvictedUntil, until.UTC())
	s.store.evictedEarlier = latest(s.store.evictedEarlier, until.UTC())
}

// EndedElsewhere takes the report of another node. It does not block.
func (s *Service) EndedElsewhere(r room.PeerReport) {
	s.store.add(r, false, time.Now())
	s.standby.forget(r.Connection.ID)
}

func (s *Service) live() []room.PeerReport {
	reports, node := s.Connections(), s.Cluster.Self().Node
	for i := range reports {
		c := &reports[i].Connection
		c.Node, c.WorstRating = node, s.ratings.worstOf(c.ID)
	}
	return reports
}

// Run does the periodic work until ctx ends.
func (s *Service) Run(ctx context.Context) error {
	var sender copySender
	var warnedAt time.Time
	var warned int64
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-time.After(run.UntilAligned(time.Second)):
		}
		now := time.Now()
		s.store.expire(s.Store.ExpiryTime())
		for _, r := range s.standby.orphans(s.Cluster, now) {
			_ = run.Item("connection", r.Connection.ID, func() { s.finish(r) })
		}
		sender.send(ctx, s, now)
		if n := s.Usage().Evicted; n > warned && s.Limit > 0 && now.Sub(warnedAt) >= time.Hour {
			s.Logger.Warn("call reports were evicted before their retention ended; raise FJ_REPORT_MEMORY, or store them from the report notifications", "connections", n-warned)
			warned, warnedAt = n, now
		}
	}
}

// logAttrs leaves out what was not measured.
func logAttrs(r room.PeerReport) []slog.Attr {
	c, q := r.Connection, r.Connection.Quality
	attrs := []slog.Attr{slog.String("room_id", string(r.ID)), slog.String("peer_id", c.Peer), room.NameAttr(c.RoomName), slog.String("connection_id", c.ID)}
	if c.Identity != "" {
		attrs = append(attrs, slog.String("identity", c.Identity))
	}
	attrs = append(attrs, slog.String("reason", string(*c.Reason)), slog.Int64("duration_ms", c.LeftAt.Sub(c.JoinedAt).Milliseconds()))
	if q.TimeToFirstMediaMs != nil {
		attrs = append(attrs, slog.Int64("first_media_ms", *q.TimeToFirstMediaMs))
	}
	if q.Transport != nil {
		attrs = append(attrs, slog.String("transport", *q.Transport))
	}
	if q.Uplink != nil {
		attrs = append(attrs, slog.Float64("uplink_loss", q.Uplink.Loss))
	}
	if q.Downlink != nil {
		attrs = append(attrs, slog.Float64("downlink_loss", q.Downlink.Loss))
	}
	if o := q.LongestOutage; o != nil {
		attrs = append(attrs, slog.Time("outage_at", o.At), slog.Int64("outage_ms", o.DurationMs))
	}
	if q.RoundTrip != nil {
		attrs = append(attrs, slog.Float64("rtt_ms", q.RoundTrip.MeanMs), slog.Float64("max_rtt_ms", q.RoundTrip.MaxMs))
	}
	if q.Audio != nil {
		attrs = append(attrs, slog.Int64("audio_ms", q.Audio.PlayedMs), slog.Int64("concealed_ms", q.Audio.ConcealedMs))
	}
	if q.Video != nil {
		attrs = append(attrs, slog.Int64("video_ms", q.Video.PlayedMs), slog.Int64("frozen_ms", q.Video.FrozenMs))
	}
	return attrs
}
