package cli

import (
	"context"
	"fmt"
	"io"
	"net"
	"net/url"
	"slices"
	"strconv"
	"strings"

	httpapi "github.com/fjord-media/fjord/http"
	"github.com/fjord-media/fjord/internal/cli/loadtest"
	"github.com/fjord-media/fjord/internal/wire/overview"
)

// findMetrics gives a load test the metrics of all Fjord nodes, because any of them may get its rooms.
// It reports those that it cannot read.
func findMetrics(ctx context.Context, server *loadtest.Fjord, out io.Writer) error {
	ctx, cancel := context.WithTimeout(ctx, toolTimeout)
	defer cancel()
	own, err := metricsAt(ctx, server.API, server.Token)
	if err != nil {
		return err
	}
	if !addMetrics(ctx, server, own) {
		_, _ = fmt.Fprintln(out, "What it costs the server can't be seen: its metrics don't answer from here (FJ_METRICS_IP, FJ_METRICS_PORT).")
		return nil
	}
	cluster, err := dataOf[httpapi.ClusterReport](askAt(ctx, server.API, "/cluster", server.Token))
	if err != nil {
		return err
	}
	var missing []string
	for _, n := range cluster.Nodes {
		if n.Kind != "fjord" || n.State != overview.LinkUp {
			continue
		}
		metrics := ""
		if at, err := url.Parse(server.API.Scheme + "://" + n.Address); err == nil && !leadsHome(at.Host, server.API) {
			metrics, _ = metricsAt(ctx, at, server.Token) // an error leaves it empty
		}
		if !addMetrics(ctx, server, metrics) {
			missing = append(missing, n.Node)
		}
	}
	if len(server.Metrics) > 1 {
		_, _ = fmt.Fprintf(out, "The server's CPU and memory are sums over %d nodes.\n", len(server.Metrics))
	}
	if len(missing) > 0 {
		_, _ = fmt.Fprintf(out, "The server's CPU and memory omit %s, whose metrics are unreachable (FJ_HOST, FJ_METRICS_IP). "+
			"They are too low if a room is placed there.\n", strings.Join(missing, ", "))
	}
	return nil
}

// addMetrics refuses a URL that it has already, as of nodes that share the address of a proxy.
func addMetrics(ctx context.Context, server *loadtest.Fjord, metrics string) bool {
	if _, err := server.UsageAt(ctx, metrics); err != nil || slices.Contains(server.Metrics, metrics) {
		return false
	}
	server.Metrics = append(server.Metrics, metrics)
	return true
}

// metricsAt is where a server shows what its process uses; "": nowhere.
func metricsAt(ctx context.Context, at *url.URL, token string) (string, error) {
	report, err := portsAt(ctx, at, token)
	i := slices.IndexFunc(report.Ports, func(p httpapi.Port) bool { return p.Name == "metrics" })
	if err != nil || i < 0 {
		return "", err
	}
	return "http://" + net.JoinHostPort(at.Hostname(), strconv.Itoa(report.Ports[i].Port)) + "/metrics", nil
}
