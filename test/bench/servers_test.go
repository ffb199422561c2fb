//go:build bench

package bench

import (
	"context"
	"fmt"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/pion/dtls/v3"
	"github.com/pion/webrtc/v4"

	"github.com/fjord-media/fjord/internal/loadtest"
	"github.com/fjord-media/fjord/internal/run"
	"github.com/fjord-media/fjord/internal/testkit"
)

// process is a server's, as this machine sees it.
type process struct {
	t   *testing.T
	pid int
}

// Usage implements loadtest.Server.
func (p process) Usage(context.Context) (loadtest.Usage, error) {
	return loadtest.Usage{CPU: cpuTime(p.t, p.pid), Memory: int64(rss(p.t, p.pid))}, nil
}

// ours is a Fjord node.
type ours struct {
	*loadtest.Fjord
	process
}

// Usage implements loadtest.Server.
func (o ours) Usage(ctx context.Context) (loadtest.Usage, error) { return o.process.Usage(ctx) }

// sameCipher has a server encrypt as the others do.
type sameCipher struct{ loadtest.Server }

// Join implements loadtest.Server.
func (s sameCipher) Join(ctx context.Context, p loadtest.Person) (func(), error) {
	setting := p.Client.Setting
	p.Client.Setting = func(e *webrtc.SettingEngine) {
		setting(e)
		e.SetSRTPProtectionProfiles(dtls.SRTP_AEAD_AES_128_GCM)
	}
	return s.Server.Join(ctx, p)
}

// contender is a server to measure. start returns nil when it is not installed.
type contender struct {
	name  string
	start func(t *testing.T) loadtest.Server
}

func contenders() []contender {
	return []contender{
		{"Fjord", startOurs},
		{"fjord-livekit", startOursAsLiveKit},
		{"LiveKit", func(t *testing.T) loadtest.Server { return startLiveKit(t, "") }},
		{"LiveKit, batch_io", func(t *testing.T) loadtest.Server {
			return startLiveKit(t, ", batch_io: {batch_size: 128, max_flush_interval: 2ms}")
		}},
		{"Janus", startJanus},
	}
}

const liveKitKey, liveKitSecret = "devkey", "devsecretdevsecretdevsecretdevsecret"

func startOurs(t *testing.T) loadtest.Server { return startWithKeys(t, "") }

// startOursAsLiveKit gives Fjord the client that LiveKit has.
func startOursAsLiveKit(t *testing.T) loadtest.Server {
	o := startWithKeys(t, liveKitKey+": "+liveKitSecret)
	tasks := run.NewGroup(context.Background(), "livekit", nil)
	t.Cleanup(func() { tasks.Stop() })
	return &liveKit{process: o.process, at: o.API.Host, tasks: tasks}
}

func startWithKeys(t *testing.T, liveKitKeys string) ours {
	port := fmt.Sprint(testkit.FreePorts(t, 1)[0])
	f := testkit.StartFjord(t, testkit.FjordOptions{IP: benchIP, Env: map[string]string{
		"FJ_LOG_LEVEL": "warning", "FJ_IP": benchIP, "FJ_PORT": port, "FJ_HOST": benchIP + ":" + port,
		"FJ_WEBRTC_TURN_IP": benchIP, "FJ_WEBRTC_TURN_LISTEN_IP": benchIP, "FJ_LIVEKIT_KEYS": liveKitKeys,
	}, Under: []string{"taskset", "-c", "0"}}).WaitUp(t)
	api, err := url.Parse(f.API)
	if err != nil {
		t.Fatal(err)
	}
	return ours{&loadtest.Fjord{API: api, Token: testkit.Token}, process{t, f.Pid}}
}

// startLiveKit starts the server that LIVEKIT names, or that this gets:
//
//	GOBIN=$HOME/.cache/fjord/peers go install github.com/livekit/livekit-server/cmd/server@v1.13.5
func startLiveKit(t *testing.T, more string) loadtest.Server {
	home, _ := os.UserHomeDir()
	binary := os.Getenv("LIVEKIT")
	for _, name := range []string{"livekit-server", "server"} {
		path := filepath.Join(home, ".cache/fjord/peers", name)
		if _, err := os.Stat(path); binary == "" && err == nil {
			binary = path
		}
	}
	if binary == "" {
		return nil
	}
	ports := testkit.FreePorts(t, 3)
	config := filepath.Join(t.TempDir(), "livekit.yaml")
	text := fmt.Sprintf("{port: %d, bind_addresses: [%s], keys: {%s: %q}, logging: {level: error}, "+
		"rtc: {udp_port: %d, tcp_port: %d, use_external_ip: false, node_ip: %s%s}}",
		ports[0], benchIP, liveKitKey, liveKitSecret, ports[1], ports[2], benchIP, more)
	if err := os.WriteFile(config, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	server := exec.Command("taskset", "-c", "0", binary, "--config", config)
	server.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	if err := server.Start(); err != nil {
		t.Fatal(err)
	}
	tasks := run.NewGroup(context.Background(), "livekit", nil)
	t.Cleanup(func() {
		tasks.Stop()
		_ = server.Process.Kill()
		_ = server.Wait()
	})
	at := fmt.Sprintf("%s:%d", benchIP, ports[0])
	testkit.Within(t, 20*time.Second, "LiveKit listens", func() bool { return testkit.PortOpen(nil, at) })
	return &liveKit{process: process{t, server.Process.Pid}, at: at, tasks: tasks}
}

const serverRounds = 3

// benchIP is an address in a network namespace of this test's own: Janus sends no media on
// loopback.
const benchIP = "10.77.0.1"

// inNamespace runs this test again in a network of its own, which takes root.
func inNamespace(t *testing.T) {
	self, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	c := exec.CommandContext(t.Context(), "unshare", "-n", "sh", "-c", "ip link set lo up; ip link add v0 type veth peer name v1; "+
		"ip addr add "+benchIP+"/24 dev v0; ip link set v0 up; ip link set v1 up; exec \"$@\"", "sh", self, "-test.run=^"+t.Name()+"$", "-test.timeout=20m")
	c.Env = append(os.Environ(), benchNetwork+"=yes")
	c.Stdout, c.Stderr = os.Stdout, os.Stderr
	if err := c.Run(); err != nil {
		t.Error(err)
	}
}

const benchNetwork = "FJORD_BENCH_NETWORK"

// TestBenchServers: CPU time of each forwarded packet, beside other servers in the same
// run: medians of three rounds, each server on the first processor, the people on the
// last.
func TestBenchServers(t *testing.T) {
	if os.Getenv(benchNetwork) == "" {
		inNamespace(t)
		return
	}
	if runtime.NumCPU() < 2 {
		t.Fatal("it takes two processors")
	}
	pinTo(t, os.Getpid(), only(runtime.NumCPU()-1))
	usual := loadtest.Load{Video: 1000, Audio: true, Relay: true, Settle: time.Second, Window: 4 * time.Second}
	loads := map[string]loadtest.Load{}
	broadcast, meeting, rooms := usual, usual, usual
	broadcast.People = []int{20, 80, 200}
	meeting.Meeting, meeting.People = true, []int{9}
	rooms.Meeting, rooms.Rooms, rooms.People = true, 20, []int{3}
	loads["one camera"], loads["a meeting"], loads["20 rooms of 3"] = broadcast, meeting, rooms
	for _, name := range []string{"one camera", "a meeting", "20 rooms of 3"} {
		results := map[string]map[int][]loadtest.Step{}
		for range serverRounds {
			for _, c := range contenders() {
				t.Run(c.name, func(t *testing.T) {
					server := c.start(t)
					if server == nil {
						return // it is not installed
					}
					steps, err := loadtest.Run(t.Context(), sameCipher{server}, loads[name], func(loadtest.Step) {})
					if err != nil {
						t.Log(c.name, err) // a server may have too much to do
					}
					if results[c.name] == nil {
						results[c.name] = map[int][]loadtest.Step{}
					}
					for _, s := range steps {
						if s.Server != nil && !s.Overloaded {
							results[c.name][s.People] = append(results[c.name][s.People], s)
						}
					}
				})
			}
		}
		compare(name, loads[name], results)
	}
}

// compare prints the medians of all servers.
func compare(name string, l loadtest.Load, results map[string]map[int][]loadtest.Step) {
	for _, people := range l.People {
		people *= max(l.Rooms, 1)
		var others []string
		own := costOf(results["Fjord"][people])
		for _, c := range contenders()[1:] {
			if m := costOf(results[c.name][people]); m > 0 {
				others = append(others, fmt.Sprintf("%s: %.1f (%.1f times as much)", c.name, m, m/own))
			}
		}
		row(fmt.Sprintf("%s, %d people: CPU time of a packet", name, people), fmt.Sprintf("%.1f µs", own), strings.Join(others, "; "))
	}
}

// costOf is the median of a packet's cost.
func costOf(steps []loadtest.Step) float64 {
	if len(steps) == 0 {
		return 0
	}
	var all []float64
	for _, s := range steps {
		all = append(all, s.Server.PerPacket)
	}
	slices.Sort(all)
	return all[len(all)/2]
}
