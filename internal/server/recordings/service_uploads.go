package recordings

import (
	"context"
	"path/filepath"
	"time"

	"github.com/fjord-media/fjord/internal/base/addressrule"
	"github.com/fjord-media/fjord/internal/component/segments"
	"github.com/fjord-media/fjord/internal/component/storage/spool"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/fjord-media/fjord/internal/component/hls"
	"github.com/fjord-media/fjord/internal/component/recording"
	"github.com/fjord-media/fjord/internal/component/storage/store"
	"github.com/fjord-media/fjord/internal/room"
)

// DrainedUploadTime is how long uploads that make progress may continue after a drain.
const DrainedUploadTime = 20 * time.Second

// UploadFolders are where journals can be, below FJ_RESOURCES_BASE_PATH.
func UploadFolders() []string {
	return []string{spool.Folder, hls.RecordingsFolder, recording.KeptFolder, recording.Folder}
}

func (s *Service) newUploads(ctx context.Context) *store.Uploads {
	cfg := s.opts.Config
	o := store.Options{Root: cfg.ResourcesBasePath, Logger: s.opts.Logger.Slog("room"), Report: s.settle, Ending: s.unreported.keep}
	o.Paused = func(up *store.Upload, e store.Entry) { s.Streams.Leftovers.Adopt(up, e, segments.EgressOf(e)) }
	o.Conclusion, o.Duration, o.Stream = s.Runs.Conclusion, durationOf, hls.Measure
	o.Key = cfg.SealingKey()
	o.SpareKey = func() ([]byte, error) { return s.opts.State.DurableKey(context.WithoutCancel(ctx)) }
	o.OldKeys, o.Allow, o.IsProject = s.opts.OldKeys, addressrule.Rule(cfg.S3Allow), s.opts.IsProject
	o.Google = store.GoogleURLs{Token: cfg.GCP.TokenURL, Storage: cfg.GCP.StorageURL}
	if s3 := cfg.S3; s3.Used() {
		o.Environment = &store.Target{
			Endpoint: s3.Endpoint, Region: s3.Region, Bucket: s3.Bucket,
			AccessKeyID: string(s3.AccessKeyID), SecretAccessKey: string(s3.SecretAccessKey), SessionToken: string(s3.SessionToken),
		}
		if s3.UseRole {
			o.Environment.Role = store.Role(s3.Region)
		}
	}
	o.Contested = s.Ledger.Contested
	return store.New(context.WithoutCancel(ctx), o)
}

// resumeUploads continues with what earlier runs have left.
func (s *Service) resumeUploads() {
	cfg := s.opts.Config
	s.openLedger()
	s.unreported.resume(s.settle)
	s.Streams.Leftovers.Find(cfg.ResourcesBasePath)
	s.Uploads.Resume(func(folder string, e store.Entry) error {
		switch {
		case e.Kind == room.ComponentHLS:
			return hls.Repair(folder)
		case e.Kind == store.KindSegments: // its manifest lists only whole files
			return nil
		case e.Mirror != "":
			_ = recording.Repair(filepath.Join(cfg.ResourcesBasePath, e.Mirror)) // it may have been deleted
		}
		return recording.Repair(folder)
	}, UploadFolders()...)
	s.Uploads.CheckEnvironment(cfg.S3.PathPrefix)
}

// FlushUploads runs after the rooms have ended, while backends can still be notified.
func (s *Service) FlushUploads(ctx context.Context, e Ending) {
	s.Ledger.BeginStop()
	s.served.handOver(ctx, e.CollectBy)
	limit, least := e.uploadTimes()
	flush, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	meetings, cancel := e.meetingContext(ctx, least)
	defer cancel()
	s.Uploads.Flush(flush)
	if s.Ledger.Joining() > 0 {
		flush = meetings
	}
	for s.Ledger.Joining() > 0 && flush.Err() == nil {
		time.Sleep(10 * time.Millisecond)
	}
	s.Uploads.Flush(flush)
	if !e.Restarts {
		s.secureMeetings(meetings)
	}
	ctx, cancel = context.WithTimeout(ctx, syncTime)
	defer cancel()
	s.Ledger.Sync(ctx, s.opts.Nodes, time.Now())
	s.opts.FlushProgress(ctx)
}

func uploadCollectors(uploads *store.Uploads) []prometheus.Collector {
	waiting := func() float64 { return float64(uploads.Waiting()) }
	failing := func() float64 { return float64(uploads.Failing()) }
	failed := func() float64 { return float64(uploads.Failed()) }
	return []prometheus.Collector{
		prometheus.NewGaugeFunc(prometheus.GaugeOpts{Name: "fjord_uploads_waiting", Help: "Finished recordings that are not in their bucket yet"}, waiting),
		prometheus.NewGaugeFunc(prometheus.GaugeOpts{Name: "fjord_uploads_failing", Help: "Waiting uploads without progress since an attempt failed"}, failing),
		prometheus.NewCounterFunc(prometheus.CounterOpts{Name: "fjord_uploads_failed_total", Help: "Uploads that were refused, or failed for a minute. The node keeps trying"}, failed),
	}
}
