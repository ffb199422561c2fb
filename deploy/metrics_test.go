package deploy

import (
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"
)

// scrapes is the number of values in each series, 30 s apart.
const scrapes = 21

// freePort returns a port below the ephemeral range, which no outgoing connection takes before the
// node does. It holds the same lock as testkit.FreePorts, which this module cannot import.
func freePort(t *testing.T) string {
	t.Helper()
	for port := 19_999; port >= 10_100; port-- {
		text := strconv.Itoa(port)
		lock, err := net.ListenPacket("unixgram", "@fjord-test-port-"+text)
		if err != nil {
			continue
		}
		t.Cleanup(func() { _ = lock.Close() })
		if l, err := net.Listen("tcp4", "127.0.0.1:"+text); err == nil && l.Close() == nil {
			return text
		}
	}
	t.Fatal("no free port")
	return ""
}

// scraped returns the series of a node, as if they had stayed the same for ten minutes.
func scraped(t *testing.T) []string {
	t.Helper()
	ports := []string{freePort(t), freePort(t), freePort(t), freePort(t)}
	node := exec.Command(os.Getenv("FJORD_BIN"))
	node.Dir = t.TempDir()
	node.Env = []string{
		"FJ_SERVER_API_TOKEN=a-token-of-this-test", "FJ_PORT=" + ports[0], "FJ_METRICS_PORT=" + ports[1], "FJ_DIST_ENABLED=true", "FJ_DIST_EPMD=off",
		"FJ_DIST_NODE_NAME=f1@localhost", "FJ_DIST_MIN_PORT=" + ports[2], "FJ_DIST_EXPECTED_NODES=2", "FJ_WEBRTC_TURN_PORT_RANGE=" + ports[3] + "-" + ports[3],
	}
	if err := node.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		_ = node.Process.Signal(syscall.SIGTERM)
		_ = node.Wait()
	})
	series := []string{`up{instance="n1:9568",job="fjord"}` + strings.Repeat(" 1", scrapes)}
	for line := range strings.Lines(get(t, "http://127.0.0.1:"+ports[1]+"/metrics")) {
		line = strings.TrimSpace(line)
		at := strings.LastIndexByte(line, ' ')
		if strings.HasPrefix(line, "#") || at < 0 {
			continue
		}
		name, labels, _ := strings.Cut(line[:at], "{")
		labels = strings.TrimSuffix(`instance="n1:9568",job="fjord",`+strings.TrimSuffix(labels, "}"), ",")
		series = append(series, fmt.Sprintf("%s{%s}%s", name, labels, strings.Repeat(line[at:], scrapes)))
	}
	return series
}

func get(t *testing.T, url string) string {
	t.Helper()
	for begun := time.Now(); time.Since(begun) < 20*time.Second; time.Sleep(50 * time.Millisecond) {
		answer, err := http.Get(url)
		if err != nil {
			continue // it is starting
		}
		text, err := io.ReadAll(answer.Body)
		_ = answer.Body.Close()
		if err == nil && answer.StatusCode == http.StatusOK {
			return string(text)
		}
	}
	t.Fatalf("no answer from %s", url)
	return ""
}

// expressions are those of the dashboard and of the alerts, by title.
func expressions(t *testing.T) map[string]string {
	t.Helper()
	all := map[string]string{}
	text, err := os.ReadFile("fjord/files/grafana.json")
	if err != nil {
		t.Fatal(err)
	}
	var dashboard struct {
		Panels []struct {
			Title   string
			Targets []struct{ Expr, LegendFormat string }
		}
	}
	if err := json.Unmarshal(text, &dashboard); err != nil {
		t.Fatal(err)
	}
	for _, p := range dashboard.Panels {
		for _, e := range p.Targets {
			all[p.Title+": "+e.LegendFormat] = strings.NewReplacer("$__rate_interval", "2m", "$instance", ".*", "$job", ".*").Replace(e.Expr)
		}
	}
	for _, rule := range rulesOf(t, read(t, "fjord/files/alerts.yaml")) {
		all[rule.Alert] = rule.Expr
	}
	return all
}

// promQLTerm matches a list of labels, a range, a function's name, or a name with its matchers, which is the group.
var promQLTerm = regexp.MustCompile(`\b(?:by|without|on|ignoring|group_left|group_right) *\([^)]*\)|\[[^]]*\]|\w+ *\(|\b([a-zA-Z_][\w:]*(?:\{[^}]*\})?)`)

// selectors lists the series selectors of an expression.
func selectors(expression string) []string {
	var list []string
	for _, m := range promQLTerm.FindAllStringSubmatch(expression, -1) {
		if !slices.Contains([]string{"", "and", "or", "unless", "bool", "offset", "sum", "min", "max", "avg", "count"}, m[1]) {
			list = append(list, m[1])
		}
	}
	return list
}

// TestExpressions runs them on the metrics of a node: each series that they name is there,
// panels have values, and of the alerts only that for a missing node fires.
func TestExpressions(t *testing.T) {
	all := expressions(t)
	if len(all) < 20 {
		t.Errorf("%d expressions", len(all))
	}
	const end = "10m"
	var checks []values
	for name, expression := range all {
		named := selectors(expression)
		if len(named) == 0 {
			t.Errorf("%s: no selector in %s", name, expression)
		}
		for _, selector := range named {
			checks = append(checks, yields("group("+selector+")", end, "{}"))
		}
		if alert := !strings.Contains(name, ": "); alert && name != "FjordNodeMissing" {
			checks = append(checks, yields(expression, end))
		} else {
			checks = append(checks, yields("group("+expression+")", end, "{}"))
		}
	}
	evaluate(t, scenario(scraped(t), checks...))
}
