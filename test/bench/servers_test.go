//go:build bench && linux

package bench

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"syscall"
	"testing"
	"time"

	"github.com/pion/dtls/v3"
	"github.com/pion/webrtc/v4"
	"golang.org/x/sys/unix"

	"github.com/fjord-media/fjord/internal/base/run"
	"github.com/fjord-media/fjord/internal/cli/loadtest"
	"github.com/fjord-media/fjord/internal/testkit"
)

// process is a server's, as this machine sees it.
type process struct {
	t   *testing.T
	pid int
}

// Usage implements loadtest.Server.
func (p process) Usage(context.Context) (loadtest.Usage, error) {
	// The clock of clock_getcpuclockid(3). /proc counts in steps of 10 ms, a tenth of the smallest load.
	var cpu unix.Timespec
	err := unix.ClockGettime(int32(^p.pid<<3|2), &cpu)
	return loadtest.Usage{CPU: time.Duration(cpu.Nano()), Memory: int64(rss(p.t, p.pid))}, err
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
	// meetings is false for a server that gets only the broadcast.
	meetings bool
	// oneLayer spares a server the lower simulcast layers, which no viewer requests.
	oneLayer bool
}

func contenders() []contender {
	return []contender{
		{name: "Fjord", start: startOurs, meetings: true},
		{name: "GSO off", start: startOursWithoutSegmentation, meetings: true},
		{name: "last release", start: startLastRelease, meetings: true},
		{name: "fjord-livekit", start: startOursAsLiveKit},
		{name: "LiveKit", start: func(t *testing.T) loadtest.Server { return startLiveKit(t, "") }, meetings: true},
		{name: "LiveKit, batch_io", start: startBatchingLiveKit, meetings: true},
		// With simulcast, Janus forwards none of the synthetic video.
		{name: "Janus", start: startJanus, oneLayer: true},
	}
}

const liveKitKey, liveKitSecret = "devkey", "devsecretdevsecretdevsecretdevsecret"

func startOurs(t *testing.T) loadtest.Server { return startWithKeys(t, "") }

func startOursWithoutSegmentation(t *testing.T) loadtest.Server {
	return startBinary(t, "", map[string]string{"FJ_WEBRTC_UDP_SEGMENTATION": "false"})
}

func startLastRelease(t *testing.T) loadtest.Server {
	return startBinary(t, testkit.ReleaseBinary(t), map[string]string{})
}

// startOursAsLiveKit gives Fjord the client that LiveKit has.
func startOursAsLiveKit(t *testing.T) loadtest.Server {
	o := startWithKeys(t, liveKitKey+": "+liveKitSecret)
	tasks := run.NewGroup(context.Background(), "livekit", nil)
	t.Cleanup(func() { tasks.Stop() })
	return &liveKit{process: o.process, at: o.API.Host, tasks: tasks}
}

func startWithKeys(t *testing.T, liveKitKeys string) ours {
	return startBinary(t, "", map[string]string{"FJ_LIVEKIT_KEYS": liveKitKeys})
}

// startBinary adds the benchmark's addresses to env. An empty binary is the one under test.
func startBinary(t *testing.T, binary string, env map[string]string) ours {
	port := fmt.Sprint(testkit.FreePorts(t, 1)[0])
	maps.Copy(env, map[string]string{
		"FJ_LOG_LEVEL": "warning", "FJ_IP": benchIP, "FJ_PORT": port, "FJ_HOST": benchIP + ":" + port,
		"FJ_WEBRTC_TURN_IP": benchIP, "FJ_WEBRTC_TURN_LISTEN_IP": benchIP,
	})
	f := testkit.StartFjord(t, testkit.FjordOptions{IP: benchIP, Binary: binary, Env: env, Under: []string{"taskset", "-c", "0"}}).WaitUp(t)
	api, err := url.Parse(f.API)
	if err != nil {
		t.Fatal(err)
	}
	return ours{&loadtest.Fjord{API: api, Token: testkit.Token}, process{t, f.Pid}}
}

func startBatchingLiveKit(t *testing.T) loadtest.Server {
	return startLiveKit(t, ", batch_io: {batch_size: 128, max_flush_interval: 2ms}")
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
		"ip addr add "+benchIP+"/24 dev v0; ip link set v0 up; ip link set v1 up; exec \"$@\"", "sh", self, "-test.run=^"+t.Name()+"$", "-test.timeout=60m")
	c.Env = append(os.Environ(), benchNetwork+"=yes")
	c.Stdout, c.Stderr = os.Stdout, os.Stderr
	if err := c.Run(); err != nil {
		t.Error(err)
	}
}

const benchNetwork = "FJORD_BENCH_NETWORK"

// TestBenchServers: CPU time of each forwarded packet, beside other servers in the same
// run: medians of three rounds, each server on the first processor, the people on the
// last. These variables change the run:
//
//	SERVERS  a regular expression for the servers; by default all but "LiveKit" without batch_io, "GSO off" and "last release"
//	LOADS    one for the loads; by default all but "10 rooms of 3"
//	ROUNDS   the number of rounds
//	PLAIN    if set, there is no congestion feedback, simulcast or loss
func TestBenchServers(t *testing.T) {
	if os.Getenv(benchNetwork) == "" {
		inNamespace(t)
		return
	}
	pinClients(t)
	rounds := int(numberFromEnv(t, "ROUNDS", 3))
	servers, loads := regexp.MustCompile(cmp.Or(os.Getenv("SERVERS"), "(?i)fjord|batch_io|janus")), regexp.MustCompile(cmp.Or(os.Getenv("LOADS"), "camera|spaced|meeting|20 rooms|voice"))
	for _, s := range []struct {
		name string
		load loadtest.Load
	}{
		{name: "one camera", load: loadtest.Load{Video: 1000, People: []int{20, 80, 200}}},
		// A server cannot send several of these packets to a viewer in one message. A sleep lasts slightly longer than asked.
		{name: "spaced packets", load: loadtest.Load{Video: 1000, PacketGap: 900 * time.Microsecond, People: []int{80}}},
		{name: "a meeting", load: loadtest.Load{Video: 1000, Meeting: true, People: []int{9}}},
		// For a machine on which 20 rooms overload LiveKit.
		{name: "10 rooms of 3", load: loadtest.Load{Video: 1000, Meeting: true, Rooms: 10, People: []int{3}}},
		{name: "20 rooms of 3", load: loadtest.Load{Video: 1000, Meeting: true, Rooms: 20, People: []int{3}}},
		{name: "40 voice calls of 2", load: loadtest.Load{Meeting: true, Rooms: 40, People: []int{2}}},
	} {
		if !loads.MatchString(s.name) {
			continue
		}
		l := s.load
		l.Audio, l.Relay, l.RampUp, l.Settle, l.Window = true, true, 6*time.Second, time.Second, 3*time.Second
		if os.Getenv("PLAIN") == "" {
			l = l.OfBrowsers()
		}
		results := map[string][]loadtest.Step{}
		for round := range rounds {
			for _, c := range contenders() {
				if round > 0 && len(results[c.name]) == 0 {
					continue // overloaded rounds are the longest, and give no figure
				}
				if servers.MatchString(c.name) && (c.meetings || !l.Meeting) {
					t.Run(c.name, func(t *testing.T) { results[c.name] = append(results[c.name], c.measure(t, l)...) })
				}
			}
		}
		compare(s.name, l, results)
	}
}

// measure returns the steps in which the server carried the whole load, and prints why others do not count.
func (c contender) measure(t *testing.T, l loadtest.Load) (carried []loadtest.Step) {
	server := c.start(t)
	if server == nil {
		return nil // it is not installed
	}
	l.Simulcast = l.Simulcast && !c.oneLayer
	steps, err := loadtest.Run(t.Context(), sameCipher{server}, l, func(loadtest.Step) {})
	if err != nil {
		fmt.Printf("%s: %v\n", c.name, err) // an overloaded server is a result, not a failure
	}
	for _, s := range steps {
		if s.Server == nil || s.Overloaded || s.Reduced() {
			fmt.Printf("%s, %d clients: not counted, with %.2f cores, %.1f %% delivered, %.1f %% lost, %.1f %% of lower layers and a p95 of %.0f ms\n",
				c.name, s.People, cmp.Or(s.Server, &loadtest.Cost{}).Cores, 100*s.Delivered, 100*s.Lost, 100*s.LowerLayers, s.Delay.P95)
			continue
		}
		carried = append(carried, s)
	}
	return carried
}

var serverColumns = []struct {
	head     string
	decimals int
	value    func(loadtest.Step) float64
}{
	{"µs/packet", 1, perPacket},
	{"cores", 3, func(s loadtest.Step) float64 { return s.Server.Cores }},
	{"kB/client", 0, func(s loadtest.Step) float64 { return s.Server.Memory / 1000 }},
	{"p50 ms", 1, func(s loadtest.Step) float64 { return s.Delay.P50 }},
	{"p99 ms", 1, func(s loadtest.Step) float64 { return s.Delay.P99 }},
	{"kbit/s/client", 0, func(s loadtest.Step) float64 { return s.Bits / 1000 / float64(s.People) }},
	{"delivered %", 1, func(s loadtest.Step) float64 { return 100 * s.Delivered }},
	{"top layer %", 1, func(s loadtest.Step) float64 { return 100 - 100*s.LowerLayers }},
	{"lost %", 2, func(s loadtest.Step) float64 { return 100 * s.Lost }},
	{"repaired/s", 0, func(s loadtest.Step) float64 { return s.Repaired }},
	{"surplus/s", 0, func(s loadtest.Step) float64 { return s.Surplus }},
	{"RTCP/s", 0, func(s loadtest.Step) float64 { return s.RTCP }},
	{"test cores", 2, func(s loadtest.Step) float64 { return s.Cores }},
}

func perPacket(s loadtest.Step) float64 { return s.Server.PerPacket }

// compare prints the medians of all servers, and the feedback that each has negotiated.
func compare(name string, l loadtest.Load, results map[string][]loadtest.Step) {
	for _, clients := range l.People {
		clients *= max(l.Rooms, 1)
		stepsOf := func(server string) []loadtest.Step {
			return slices.DeleteFunc(slices.Clone(results[server]), func(s loadtest.Step) bool { return s.People != clients })
		}
		fmt.Printf("%-32s rounds  Fjord/it", fmt.Sprintf("%s, %d clients", name, clients))
		for _, column := range serverColumns {
			fmt.Print("  ", column.head)
		}
		fmt.Println()
		for _, c := range contenders() {
			steps := stepsOf(c.name)
			if len(steps) == 0 {
				continue
			}
			fmt.Printf("  %-30s %6d  %8.2f", c.name, len(steps), medianOfSteps(stepsOf("Fjord"), perPacket)/medianOfSteps(steps, perPacket))
			for _, column := range serverColumns {
				fmt.Printf("  %*.*f", len([]rune(column.head)), column.decimals, medianOfSteps(steps, column.value))
			}
			fmt.Println()
		}
	}
	for _, c := range contenders() {
		if steps := results[c.name]; len(steps) > 0 {
			fmt.Printf("  %s negotiated %s\n", c.name, steps[0].Feedback)
		}
	}
}

func medianOfSteps(steps []loadtest.Step, value func(loadtest.Step) float64) float64 {
	if len(steps) == 0 {
		return 0
	}
	var all []float64
	for _, s := range steps {
		all = append(all, value(s))
	}
	slices.Sort(all)
	return (all[(len(all)-1)/2] + all[len(all)/2]) / 2
}
