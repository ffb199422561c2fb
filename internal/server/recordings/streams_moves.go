package recordings

import (
	"context"
	"errors"
	"net/http"
	"net/url"
	"slices"
	"time"

	httpapi "github.com/fjord-media/fjord/http"
	"github.com/fjord-media/fjord/internal/base/run"
	"github.com/fjord-media/fjord/internal/component"
	"github.com/fjord-media/fjord/internal/component/hls"
	"github.com/fjord-media/fjord/internal/config"
	"github.com/fjord-media/fjord/internal/room"
)

const (
	// streamWait is how long a request waits for a stream's next run. hls.js gives up after 10 s.
	streamWait = 8 * time.Second
	streamPoll = 100 * time.Millisecond
	// collectTime is how long a node that stops waits until other nodes have its streams' segments.
	collectTime = 10 * time.Second
	// sweepTolerance, in seconds, lets a node that starts learn which components still exist.
	sweepTolerance = 2
)

// OpenAnywhere is Open for a stream on any node, or between two runs. The status 0 leaves the request
// to Fishjam's redirect.
func (s *streams) OpenAnywhere(ctx context.Context, id string, life int64, name string, query url.Values) (httpapi.StreamFile, int) {
	fresh := streamsFresh
	for began := time.Now(); time.Since(began) < streamWait && ctx.Err() == nil; fresh = streamPoll {
		file, status := s.openOnce(ctx, id, life, name, query, fresh)
		if file != nil {
			return file, status
		} else if status != hls.StatusMoved {
			return nil, status
		}
		time.Sleep(streamPoll / 2)
	}
	return nil, http.StatusServiceUnavailable
}

func (s *streams) openOnce(ctx context.Context, id string, life int64, name string, query url.Values, fresh time.Duration) (*hls.File, int) {
	if s.Live(id, life) {
		file, status := s.Streams.Open(ctx, id, life, name, query)
		if status == http.StatusNotFound && !s.Live(id, life) {
			status = hls.StatusMoved
		}
		return file, status
	}
	cfg := &s.opts.Config
	spanning := cfg.RoomRouting == config.RoutingSpanning
	node, live := s.locate(ctx, id, life, fresh)
	switch {
	case !live && s.expected(ctx, id) && !s.streamsOtherLife(ctx, id, life, fresh):
		if s.stopping.Load() && len(s.ofOthers(ctx, fresh)) == 0 { // only a restart continues it
			return nil, http.StatusServiceUnavailable
		}
		return nil, hls.StatusMoved
	case !live && s.Serves(id, life), node.name == "", !spanning && node.Address != cfg.Host:
		return nil, 0
	}
	file, status := s.relay.Open(ctx, node.name, live, id, life, name, query)
	if status == http.StatusServiceUnavailable { // the other node waits for less time than this one
		status = hls.StatusMoved
	}
	return file, status
}

// expected reports whether a room has a stream that is between two runs, or may have one.
func (s *streams) expected(ctx context.Context, id string) bool {
	if s.Leftovers.HasStream(id) && !s.Serves(id, hls.AnyLife) {
		return true
	}
	if s.opts.Config.RoomRouting != config.RoutingSpanning {
		return false
	}
	r, err := s.opts.Cluster().Hosted().Get(room.WithAttendingPeers(ctx), room.ID(id)) // asks no other node
	return errors.Is(err, room.ErrUnreachable) || slices.ContainsFunc(r.Components, func(c room.Component) bool { return c.Type == room.ComponentHLS && !room.WritesSegments(c) })
}

// streamsOtherLife reports whether a room's live stream is that of another life, so that a viewer has no run to wait for.
func (s *streams) streamsOtherLife(ctx context.Context, id string, life int64, fresh time.Duration) bool {
	if s.Live(id, hls.AnyLife) {
		return !s.Live(id, life)
	}

	node, live := s.locate(ctx, id, hls.AnyLife, fresh)
	isOwn, _ := node.serves(id, life)
	return live && !isOwn
}

// sweep stores or deletes what earlier runs have left of streams that have ended.
func (s *streams) sweep(ctx context.Context) error {
	for {
		if !run.Sleep(ctx, run.UntilAligned(time.Second)) {
			return nil
		}
		s.relay.Expire()
		s.Leftovers.FinishCompleted(s.runs.HasCompleted)
		s.Leftovers.Sweep(sweepTolerance, s.runs.KnowsOfEnd, func(id, output string) bool {
			r, err := s.opts.Cluster().Service().Get(room.WithAttendingPeers(ctx), room.ID(id))
			known := err == nil || errors.Is(err, room.ErrNotFound)
			return known && !s.stopping.Load() && !slices.ContainsFunc(r.Components, func(c room.Component) bool { return c.ID == component.IDOf(output) })
		})
	}
}

// handOver waits until the streams that have moved have collected their segments. This node uploads
// the rest itself, because it may never return. Streams that run nowhere wait for a restart.
func (s *streams) handOver(ctx context.Context, deadline time.Time) {
	s.stopping.Store(true)
	limit := collectTime
	if !deadline.IsZero() {
		limit = min(limit, max(0, time.Until(deadline)))
	}
	s.awaitCollection(ctx, limit)
}

func (s *streams) awaitCollection(ctx context.Context, limit time.Duration) {
	if len(s.Leftovers.Rooms()) == 0 || len(s.ofOthers(ctx, 0)) == 0 {
		return
	}
	moved := func(id string) bool { _, live := s.locate(ctx, id, hls.AnyLife, streamPoll); return live }
	for began := time.Now(); time.Since(began) < limit; time.Sleep(streamPoll) {
		// The next run serves the stream a moment after this node has suspended it.
		rooms := s.Leftovers.Rooms()
		if len(rooms) == 0 || ctx.Err() != nil || (time.Since(began) > 2*time.Second && !s.Leftovers.Collecting() && !slices.ContainsFunc(rooms, moved)) {
			return
		}
	}
	s.main.Warn("Other nodes have not collected all segments of streams in time, so those are stored apart", "rooms", s.Leftovers.Rooms(), "limit", limit)
	s.Leftovers.StoreApart(moved)
}
