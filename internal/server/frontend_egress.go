package server

import (
	"context"

	"github.com/prometheus/client_golang/prometheus"

	httpapi "github.com/fjord-media/fjord/http"
	"github.com/fjord-media/fjord/internal/base/addressrule"
)

// openEgress comes before the first component and the first upload, which report to it.
func (f *frontend) openEgress() (err error) {
	f.egress, err = httpapi.OpenLiveKitEgress(httpapi.LiveKitEgressOptions{
		Records: f.keys.RecordOptions(f.log.Slog("http")),
		URL:     f.delivery.Hooks.TranslatedURL, Allow: addressrule.Rule(f.cfg.WebhookAllow), Append: f.delivery.Hooks.Append,
		Uploads: f.recordings.Uploads,
	})
	return err
}

// startEgress sets no timer until the node has a key.
func (f *frontend) startEgress() {
	start := func(name string, work func(context.Context) error) {
		f.group.GoRestarting(name, func(ctx context.Context) error {
			if !f.liveKitKeys.AwaitUse(ctx) {
				return nil
			}
			return work(ctx)
		})
	}

	start("egress", func(ctx context.Context) error { return f.egress.Run(ctx, f.cluster().Anywhere()) })
	start("egress policies", func(ctx context.Context) error {
		return f.egress.ApplyPolicies(ctx, f.cluster().Anywhere(), f.cluster().Owns)
	})
}

func (f *frontend) egressCollector() prometheus.Collector {
	failed := prometheus.CounterOpts{Name: "fjord_livekit_egresses_failed_total", Help: "Egresses that have ended with EGRESS_FAILED"}
	return prometheus.NewCounterFunc(failed, func() float64 { return float64(f.egress.Failed()) })
}

// flushEgress also follows a start that has failed before openEgress.
func (f *frontend) flushEgress(ctx context.Context) {
	if f != nil && f.egress != nil {
		f.egress.Flush(ctx)
	}
}
