package listener

import (
	"log/slog"
	"net/http"
	"net/netip"
	"testing"

	"github.com/fjord-media/fjord/internal/config"
)

func TestProfilesNeedTheirSetting(t *testing.T) {
	for setting, status := range map[string]int{"": http.StatusTeapot, "true": http.StatusOK} {
		env := map[string]string{}
		if setting != "" {
			env["FJ_METRICS_PPROF"] = setting
		}
		loaded, _, err := config.Load(config.Env(env), nil)
		if err != nil {
			t.Fatal(err)
		}
		loopback := netip.MustParseAddr("127.0.0.1")
		f, err := Open(t.Context(), config.Config{IP: loopback, MetricsIP: loopback, MetricsPprof: loaded.MetricsPprof}, slog.New(slog.DiscardHandler))
		if err != nil {
			t.Fatal(err)
		}
		other := http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusTeapot) })
		f.Serve(other, other)
		api, metrics := "http://"+f.api.Addr().String(), "http://"+f.metrics.Addr().String()
		for url, want := range map[string]int{
			metrics + "/debug/pprof/heap":    status,
			metrics + "/debug/pprof/cmdline": map[int]int{http.StatusTeapot: http.StatusTeapot, http.StatusOK: http.StatusNotFound}[status],
			metrics + "/metrics":             http.StatusTeapot,
			api + "/debug/pprof/heap":        http.StatusTeapot,
		} {
			response, err := http.Get(url)
			if err != nil {
				t.Fatal(err)
			}
			response.Body.Close()
			if response.StatusCode != want {
				t.Errorf("with %q, %s: %d, want %d", setting, url, response.StatusCode, want)
			}
		}
		if err := f.Close(t.Context()); err != nil {
			t.Error(err)
		}
	}
}
