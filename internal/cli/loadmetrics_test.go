package cli

import (
	"encoding/json"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"testing"
	"time"

	httpapi "github.com/fjord-media/fjord/http"
	"github.com/fjord-media/fjord/internal/cli/loadtest"
)

// meteredNode has used so many seconds of CPU, and as many bytes.
func meteredNode(t *testing.T, used int, others ...httpapi.ClusterNode) string {
	s := httptest.NewUnstartedServer(nil)
	s.Config.Handler = http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		var data any = httpapi.ClusterReport{Nodes: others}
		switch r.URL.Path {
		case "/metrics":
			_, _ = fmt.Fprintf(w, "process_cpu_seconds_total %d\nprocess_resident_memory_bytes %[1]d\n", used)
			return
		case "/cluster/ports":
			data = httpapi.PortReport{Ports: []httpapi.Port{{Name: "metrics", Port: s.Listener.Addr().(*net.TCPAddr).Port}}}
		}
		_ = json.NewEncoder(w).Encode(map[string]any{"data": data})
	})
	s.Start()
	t.Cleanup(s.Close)
	return s.Listener.Addr().String()
}

func TestLoadtestSumsAllNodes(t *testing.T) {
	node := func(name, address string) httpapi.ClusterNode {
		return httpapi.ClusterNode{Node: name, Address: address, Kind: "fjord", State: "up"}
	}
	busy := meteredNode(t, 10)
	asked := meteredNode(t, 1, node("busy", busy), node("proxied", busy), node("unnamed", ""), httpapi.ClusterNode{Node: "app", Kind: "other", State: "up"})
	server := &loadtest.Fjord{API: &url.URL{Scheme: "http", Host: asked}}
	defer server.Close(t.Context())
	var out strings.Builder
	if err := findMetrics(t.Context(), server, &out); err != nil {
		t.Fatal(err)
	}
	if u, err := server.Usage(t.Context()); err != nil || u.CPU != 11*time.Second || u.Memory != 11 {
		t.Errorf("%+v, %v", u, err)
	}
	if text := out.String(); !strings.Contains(text, "sums over 2 nodes") || !strings.Contains(text, "omit proxied, unnamed, whose") {
		t.Error(text)
	}
}
