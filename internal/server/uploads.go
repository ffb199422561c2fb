package server

import (
	"context"
	"path/filepath"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/fjord-media/fjord/cluster"
	"github.com/fjord-media/fjord/internal/component/hls"
	"github.com/fjord-media/fjord/internal/component/recording"
	"github.com/fjord-media/fjord/internal/component/storage/store"
	"github.com/fjord-media/fjord/room"
)

// drainedUploadTime is how long uploads that make progress may continue after a drain.
const drainedUploadTime = 20 * time.Second

// UploadFolders are where journals can be, below FJ_RESOURCES_BASE_PATH.
func UploadFolders() []string {
	return []string{hls.TemporaryFolder, hls.RecordingsFolder, recording.KeptFolder, recording.Folder}
}

func (f *frontend) newUploads(ctx context.Context) *store.Uploads {
	cfg := f.server.cfg
	o := store.Options{Root: cfg.ResourcesBasePath, Logger: f.server.log.Slog("room"), Report: f.ledger.Settle}
	o.Paused = f.streams.Leftovers.Adopt
	if cfg.IsSet("FJ_SECRET_KEY_BASE") {
		o.Key = []byte(cfg.SecretKeyBase)
	}
	// Without a configured key, journals of version 1 were sealed with the derived one.
	derived, _ := cluster.ChooseSecret(cluster.SecretInput{
		Clustered: true, Development: true, APIToken: string(cfg.ServerAPIToken), Cookie: string(cfg.Dist.Cookie),
	})
	o.OldKeys = append(f.server.sealingKeys(), []byte(derived))
	if key := clusterKey(cfg.Dist.Secret); key != "" { // release 0.4.0 sealed with it, and did not store it
		o.OldKeys = append(o.OldKeys, []byte(key))
	}
	for _, key := range f.server.keys.all() {
		o.OldKeys = append(o.OldKeys, []byte(key.secret))
	}
	if s3 := cfg.S3; s3.Used() {
		o.Environment = &store.Target{
			Endpoint: s3.Endpoint, Region: s3.Region, Bucket: s3.Bucket,
			AccessKeyID: string(s3.AccessKeyID), SecretAccessKey: string(s3.SecretAccessKey), SessionToken: string(s3.SessionToken),
		}
		if s3.UseRole {
			o.Environment.Role = store.Role(s3.Region)
		}
	}
	return store.New(context.WithoutCancel(ctx), o)
}

// resumeUploads continues with what earlier runs have left.
func (f *frontend) resumeUploads() {
	cfg := f.server.cfg
	f.openLedger()
	f.streams.Leftovers.Find(cfg.ResourcesBasePath)
	f.uploads.Resume(func(folder string, e store.Entry) error {
		switch {
		case e.Kind == room.ComponentHLS:
			return hls.Repair(folder)
		case e.Mirror != "":
			_ = recording.Repair(filepath.Join(cfg.ResourcesBasePath, e.Mirror)) // it may have been deleted
		}
		return recording.Repair(folder)
	}, UploadFolders()...)
	f.uploads.CheckEnvironment(cfg.S3.PathPrefix)
}

// flushUploads runs after the rooms have ended, while backends can still be notified.
func (s *server) flushUploads(ctx context.Context) {
	if served := s.frontend.served; served != nil {
		served.handOver(ctx)
	}
	limit := store.FlushIdle
	if s.drainer.drained() {
		limit = drainedUploadTime
	}
	flush, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	s.frontend.uploads.Flush(flush)
	for s.nodes.cluster.Load() != nil && s.frontend.ledger.Joining() > 0 && flush.Err() == nil {
		time.Sleep(10 * time.Millisecond)
	}
	s.frontend.uploads.Flush(flush)
	if s.nodes.cluster.Load() != nil {
		ctx, cancel := context.WithTimeout(ctx, time.Second)
		defer cancel()
		s.frontend.ledger.Sync(ctx, &s.nodes, time.Now())
		if s.frontend.egress != nil {
			s.frontend.egress.Flush(ctx)
		}
	}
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
