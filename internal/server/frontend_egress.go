package server

import (
	"context"

	"github.com/prometheus/client_golang/prometheus"

	httpapi "github.com/fjord-media/fjord/http"
	"github.com/fjord-media/fjord/internal/base/addressrule"
	"github.com/fjord-media/fjord/internal/component"
)

// openEgress comes before the first component and the first upload, which report to it.
func (f *frontend) openEgress() (err error) {
	if len(f.cfg.LiveKit.Keys) > 0 {
		f.egress, err = httpapi.OpenLiveKitEgress(httpapi.LiveKitEgressOptions{
			Records: f.keys.RecordOptions(f.recordings.Uploads, f.log.Slog("http")),
			URL:     string(f.cfg.LiveKit.WebhookURL), Allow: addressrule.Rule(f.cfg.WebhookAllow), Append: f.delivery.Hooks.Append,
			Uploads: f.recordings.Uploads,
		})
	}
	return err
}

func (f *frontend) startEgress() {
	if f.egress != nil {
		f.group.GoRestarting("egress", func(ctx context.Context) error { return f.egress.Run(ctx, f.cluster().Anywhere()) })
		f.group.GoRestarting("egress policies", func(ctx context.Context) error {
			return f.egress.ApplyPolicies(ctx, f.cluster().Anywhere(), f.cluster().Owns)
		})
	}
}

func (f *frontend) flushEgress(ctx context.Context) {
	if f.egress != nil {
		f.egress.Flush(ctx)
	}
}

// reportProgress is a component.Reporter.
func (f *frontend) reportProgress(p component.Progress) {
	if f.egress == nil {
		f.main.Warn("An egress gets no status and no webhooks from this node, because it lacks FJ_LIVEKIT_KEYS", "component_id", p.Component)
		return
	}
	f.egress.Report(p)
}

func (f *frontend) egressCollector() prometheus.Collector {
	failed := prometheus.CounterOpts{Name: "fjord_livekit_egresses_failed_total", Help: "Egresses that have ended with EGRESS_FAILED"}
	return prometheus.NewCounterFunc(failed, func() float64 {
		if f.egress == nil { // every node has the series of the alerts
			return 0
		}
		return float64(f.egress.Failed())
	})
}

// egressStanding is a component.Standings.
func (f *frontend) egressStanding(ctx context.Context, egress string, ask bool) component.Standing {
	if f.egress == nil {
		return component.Standing{}
	}
	return f.egress.Standing(ctx, egress, ask)
}
