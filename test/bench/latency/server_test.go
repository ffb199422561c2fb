//go:build bench && linux

package latency

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/signalclient"
	"github.com/fjord-media/fjord/internal/wire/overview"
)

// The targets apply to the columns of thisBuild, and refer to those of baseline and liveKit.
const thisBuild, baseline, liveKit = "this", testkit.ReleaseName, "livekit"

const key, secret = "APIlatency", "0123456789abcdef0123456789abcdef"

// column is a program, on one node or on two with spanning rooms.
type column struct {
	name, binary string
	spanning     bool
}

func (c column) String() string {
	if c.spanning {
		return "2:" + c.name
	}
	return c.name
}

func chosenColumns(t *testing.T) (columns []column) {
	list := os.Getenv("COLS")
	if list == "" || list[0] == '+' {
		defaults := "this,2:this," + baseline + ",2:" + baseline + ","
		if liveKitBinary(t) != "" {
			defaults += liveKit + ","
		}
		list = defaults + strings.TrimPrefix(list, "+")
	}
	for text := range strings.SplitSeq(strings.TrimSuffix(list, ","), ",") {
		name, spanning := strings.CutPrefix(text, "2:")
		c := column{name: name, binary: binaryOf(t, name), spanning: spanning}
		if c.binary == "" || slices.Contains(columns, c) || spanning && name == liveKit {
			t.Fatalf("column %q is unknown, not installed or repeated; see README.md", text)
		}
		columns = append(columns, c)
	}
	return columns
}

// binaryOf returns "" if there is none.
func binaryOf(t *testing.T, name string) string {
	switch {
	case name == thisBuild:
		return testkit.Binary(t)
	case name == baseline:
		return testkit.ReleaseBinary(t)
	case name == liveKit:
		return liveKitBinary(t)
	case filepath.IsAbs(name):
		return name
	}
	return ""
}

func liveKitBinary(t *testing.T) string {
	installed := filepath.Join(testkit.Cache(t), "peers", "livekit-server")
	if _, err := os.Stat(installed); err != nil {
		installed = ""
	}
	return cmp.Or(os.Getenv("LIVEKIT"), installed)
}

// server is the running processes of a column.
type server struct {
	t     *testing.T
	nodes []signalclient.Server
	pids  []int

	turnTCP bool
}

func startServer(t *testing.T, c column, turnTCP bool) *server {
	s := &server{t: t, turnTCP: turnTCP}
	switch {
	case c.name == liveKit:
		s.startLiveKit(c.binary)
	case c.spanning:
		s.startCluster(c.binary)
	default:
		s.startFjord(c.binary, nil)
	}
	return s
}

func (s *server) add(p *testkit.Process, address string) {
	transport := &http.Transport{}
	s.t.Cleanup(func() {
		transport.CloseIdleConnections()
		p.Kill(s.t) // a graceful shutdown would wait for the rooms
	})
	s.nodes = append(s.nodes, signalclient.Server{Address: address, HTTP: &http.Client{Transport: transport}, Key: key, Secret: secret})
	s.pids = append(s.pids, p.Pid)
}

func (s *server) startLiveKit(binary string) {
	ports := testkit.FreePorts(s.t, 2)
	config := fmt.Sprintf(`{port: %[2]d, bind_addresses: [%[1]s], keys: {%[4]s: %[5]s}, logging: {level: warn},
 rtc: {udp_port: %[3]d, tcp_port: 0, use_external_ip: false, node_ip: %[1]s, stun_servers: ['%[1]s:3478']}}`, serverIP, ports[0], ports[1], key, secret)
	address := fmt.Sprint(serverIP, ":", ports[0])
	s.add(testkit.Start(s.t, testkit.Command{Path: binary, Args: []string{"--config-body", config}}), address)
	testkit.Within(s.t, 5*time.Second, "LiveKit is ready", func() bool { return responds("http://" + address) })
}

func (s *server) startFjord(binary string, more map[string]string) *testkit.Fjord {
	port, mediaPort := testkit.FreePortText(s.t), testkit.FreePortText(s.t)
	env := map[string]string{
		"FJ_IP": serverIP, "FJ_PORT": port, "FJ_HOST": serverIP + ":" + port, "FJ_CHECK_ORIGIN": "false",
		"FJ_WEBRTC_TURN_IP": serverIP, "FJ_WEBRTC_TURN_LISTEN_IP": serverIP, "FJ_WEBRTC_TURN_PORT_RANGE": mediaPort + "-" + mediaPort,
		"FJ_LIVEKIT_KEYS": key + ": " + secret, "FJ_SECRET_KEY_BASE": secret + secret,
	}
	if s.turnTCP {
		env["FJ_WEBRTC_TURN_TCP_PORT"] = testkit.FreePortText(s.t)
	}
	maps.Copy(env, more)
	f := testkit.StartFjord(s.t, testkit.FjordOptions{IP: serverIP, Binary: binary, Env: env})
	s.add(f.Process, env["FJ_HOST"])
	return f.WaitUp(s.t)
}

// startCluster gives each node its own region, so that a client's media node is the one that it connects to.
func (s *server) startCluster(binary string) {
	var nodes []*testkit.Fjord
	for _, name := range []string{"a", "b"} {
		nodes = append(nodes, s.startFjord(binary, map[string]string{
			"FJ_DIST_ENABLED": "true", "FJ_DIST_NODE_NAME": name + "@localhost", "FJ_DIST_NODES": "a@localhost b@localhost",
			"FJ_ROOM_ROUTING": "spanning", "FJ_REGION": name,
		}))
	}
	for _, f := range nodes {
		testkit.Within(s.t, 10*time.Second, f.Name+" is ready and has its trunk", func() bool {
			var report struct {
				Data struct{ Trunks []overview.Trunk }
			}
			_, text, err := f.Do(http.MethodGet, "/cluster", "")
			if err != nil || json.Unmarshal([]byte(text), &report) != nil {
				return false
			}
			trunks := report.Data.Trunks
			return len(trunks) > 0 && trunks[0].State == overview.LinkUp && responds(f.API+"/livez?balancer")
		})
	}
}

func responds(url string) bool {
	client := http.Client{Transport: &http.Transport{DisableKeepAlives: true}, Timeout: time.Second}
	response, err := client.Get(url)
	if err != nil {
		return false
	}
	defer response.Body.Close()
	return response.StatusCode < http.StatusBadRequest
}

// node alternates clients between the nodes.
func (s *server) node(client int) signalclient.Server { return s.nodes[client%len(s.nodes)] }

// cpu is the CPU time of all nodes in milliseconds.
func (s *server) cpu() (sum float64) {
	for _, pid := range s.pids {
		var used unix.Timespec
		if err := unix.ClockGettime(int32(^pid<<3|2), &used); err != nil { // the clock of clock_getcpuclockid(3)
			s.t.Fatal("read the server's CPU time:", err)
		}
		sum += float64(used.Nano()) / 1e6
	}
	return sum
}

// meter returns a function that gives the percentage of a core that the nodes have used since then.
func (s *server) meter() func() float64 {
	began, cpu := now(), s.cpu()
	return func() float64 { return 100 * (s.cpu() - cpu) / (now() - began) }
}

// memory is the resident memory of all nodes in kB, without the program code, which the first join loads.
func (s *server) memory() (sum float64) {
	for _, pid := range s.pids {
		status, readErr := os.ReadFile(fmt.Sprintf("/proc/%d/status", pid))
		_, rest, _ := strings.Cut(string(status), "RssAnon:")
		number, _, _ := strings.Cut(rest, "kB")
		kiB, err := strconv.ParseFloat(strings.TrimSpace(number), 64)
		if err != nil {
			s.t.Fatal("read the server's memory:", cmp.Or(readErr, err))
		}
		sum += 1.024 * kiB
	}
	return sum
}
