package recordings

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/fjord-media/fjord/internal/base/run"
	"github.com/fjord-media/fjord/internal/component"
	"github.com/fjord-media/fjord/internal/component/hls"
	"github.com/fjord-media/fjord/internal/component/recording"
	"github.com/fjord-media/fjord/internal/component/storage/ledger"
	"github.com/fjord-media/fjord/internal/component/storage/spool"
	"github.com/fjord-media/fjord/internal/component/storage/store"
	"github.com/fjord-media/fjord/internal/room"
)

const (
	// retentionPeriod also precedes the first pass, so that a node has met the others by then.
	retentionPeriod = 10 * time.Minute
	prunePeriod     = 24 * time.Hour
	// maxDoubt is longer than the state file's, because no backup of the server has the recordings.
	maxDoubt = 24 * time.Hour
)

// clockDoubt ignores a step forward for as long as it was large, up to maxDoubt. A long stop looks the same.
type clockDoubt struct {
	lag, left time.Duration
}

// advance takes the time that has passed, and by how much the time of day has moved beyond that.
func (c *clockDoubt) advance(elapsed, step time.Duration) {
	c.left -= elapsed
	if c.left <= 0 {
		c.lag = 0
	}
	if step.Abs() > time.Minute {
		c.lag = max(0, c.lag+step)
		c.left = min(c.lag, maxDoubt)
	}
}

// retain applies FJ_RECORDING_RETENTION until ctx is done.
func (s *Service) retain(ctx context.Context) error {
	retention, period := s.opts.Config.RecordingRetention, retentionPeriod
	if retention == 0 {
		period = prunePeriod
	}

	var doubt clockDoubt
	doubt.advance(0, s.opts.State.Lag())
	for last := time.Now(); ; {
		s.surveyStreams(ctx)
		if !run.Sleep(ctx, period) {
			return nil
		}

		now := time.Now()
		doubt.advance(now.Sub(last), now.Round(0).Sub(last.Round(0))-now.Sub(last))
		last = now
		if retention > 0 {
			s.expire(ctx, now.Round(0).Add(-doubt.lag-retention))
		} else {
			s.pruneExports()
		}
	}
}

func (s *Service) surveyStreams(ctx context.Context) {
	rooms, _ := s.Archive.Own.StreamIDs() // each list reports an unreadable folder
	s.Streams.Survey(ctx, rooms)
}

// pruneExports forgets the segments that the operator has deleted.
func (s *Service) pruneExports() {
	for _, x := range store.FindExports(s.opts.Config.ResourcesBasePath) {
		if time.Since(x.Written) > prunePeriod {
			x.Prune()
		}
	}
}

// expire deletes what was last written before cutoff.
func (s *Service) expire(ctx context.Context, cutoff time.Time) {
	try := func(kind, id, name string, expire func() (bool, error)) {
		if ctx.Err() != nil {
			return
		}
		_ = run.Item("retention", id, func() {
			switch deleted, err := expire(); {
			case err != nil:
				s.main.Warn("Cannot delete a recording that is older than FJ_RECORDING_RETENTION", "room_id", id, "kind", kind, "name", name, "reason", err)
			case deleted:
				s.main.Info("Deleted a recording that is older than FJ_RECORDING_RETENTION", "room_id", id, "kind", kind, "name", name)
			}
		})
	}

	for _, r := range s.Library.StartedBefore(cutoff) {
		try("part", r.Room, r.Part, func() (bool, error) { return s.expirePart(ctx, r.Room, r.Part, cutoff) })
	}

	streams, err := s.Archive.Own.StreamIDs()
	if err != nil {
		s.main.Warn("Cannot look for streams that are older than FJ_RECORDING_RETENTION", "reason", err)
	}
	for _, id := range streams {
		var stored []hls.Stored
		_ = run.Item("retention", id, func() { stored = s.Streams.ListStored(id) })
		for _, stream := range stored {
			if stream.Ended.Before(cutoff) {
				try("stream", id, stream.ID, func() (bool, error) { return s.Archive.ExpireStream(id, stream.ID, cutoff) })
			}
		}
	}

	for _, x := range store.FindExports(s.opts.Config.ResourcesBasePath) {
		try("segments", x.Room, x.Component, func() (bool, error) {
			if !x.Written.Before(cutoff) || s.mayAddSegments(ctx, x) {
				return false, nil
			}
			return true, x.Delete()
		})
	}
}

// expirePart reads the end of a continued recording from its manifest, because its last part may be in a bucket, or
// on a node that is down.
func (s *Service) expirePart(ctx context.Context, id, part string, cutoff time.Time) (deleted bool, _ error) {
	isThis := func(p ledger.Part) bool { return p.Name == part }
	isYoung := func(p ledger.Part) bool { return recording.Started(p.Name).Add(p.Duration).After(cutoff) }
	for _, m := range s.Ledger.Manifests(id) {
		if slices.ContainsFunc(m.Parts, isThis) && slices.ContainsFunc(m.Parts, isYoung) {
			return false, nil
		}
	}
	return s.Archive.ExpirePart(ctx, id, part, cutoff, s.Ledger.IsOpen(id, part))
}

// mayAddSegments reports whether an egress may still run on any node, or has a run whose playlists have not ended.
func (s *Service) mayAddSegments(ctx context.Context, x store.Exports) bool {
	runs, _ := os.ReadDir(filepath.Join(s.opts.Config.ResourcesBasePath, spool.Folder, x.Room)) // most rooms have none
	if slices.ContainsFunc(runs, func(e os.DirEntry) bool { return strings.HasPrefix(e.Name(), x.Component+".") }) {
		return true
	}

	r, err := s.opts.Cluster().Service().Get(room.WithAttendingPeers(ctx), room.ID(x.Room))
	isUnknown := err != nil && !errors.Is(err, room.ErrNotFound)
	return isUnknown || slices.ContainsFunc(r.Components, func(c room.Component) bool { return c.ID == component.IDOf(x.Component) })
}

// lastWrite implements archive.Node.Written.
func (s *Service) lastWrite(id, part string) time.Time {
	if part == "" {
		return store.LastWrite(filepath.Join(s.opts.Config.ResourcesBasePath, hls.RecordingsFolder, id))
	}
	return store.LastWrite(s.Library.Directory(id, part))
}
