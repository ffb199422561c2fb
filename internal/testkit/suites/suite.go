package main

import (
	"cmp"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"
)

// suite is one call of go test.
type suite struct {
	what     string           // in a few words, for the reader of the output
	quick    string           // names of the tests of its short pass, divided by |
	takes    [3]time.Duration // on two quiet cores: the whole, the short pass, the rest
	tags     string           // build tags beside nomsgpack
	packages []string         // patterns
	except   []string         // patterns of packages that it leaves to the long forms
	tooLong  []string         // those of them that its long form leaves out too
	heavy    string           // names of tests that it leaves to the long forms, divided by |
	only     string           // the one test that it takes from the packages of another suite
	module   string           // folder of a module of its own, in which they are; "": the root
	timeout  string           // of each package
	root     bool             // makes namespaces or containers
	rootOnly string           // pattern of its tests that do; the others run for every user
	beside   bool             // mostly waits: runs beside the suites that follow it
	alone    bool             // judges media in real time: starts when all earlier suites have ended
	netns    bool             // needs no network: as root, each package runs in a network namespace of its own
	flags    []string         // further ones of go test
	env      []string         // further variables
	fresh    bool             // runs programs that go test's cache does not know of
}

// suites is the table of all suites by name.
var suites = map[string]suite{
	"unit": {
		what: "unit tests", timeout: "10m",
		takes: [3]time.Duration{150 * time.Second, 150 * time.Second},
		// Many tests wait, so more packages than cores run; those that wait longest begin first.
		flags:    []string{"-p=4", "-parallel=8"},
		packages: []string{"./sfu", "./test/rest", "./..."},
	},
	"race": { // scripts/race.sh prepares race.mod
		what: "unit tests under the race detector", packages: []string{"./..."}, timeout: "10m",
		takes: [3]time.Duration{4 * time.Minute},
		// The detector finds nothing in tests that run in one goroutine, or that run the server as a program.
		except: []string{
			".", "./cmd/...", "./config", "./examples/beam", "./test/...", "./internal/testkit", "./internal/testkit/compat/...", "./internal/testkit/suites",
			"./cluster/internal/fishjam", "./cluster/internal/outbox", "./cluster/internal/replica", "./node/etf",
			"./http/internal/fields", "./http/token", "./internal/component/mp4", "./internal/component/sound", "./internal/overview",
			"./sfu/bwe", "./sfu/codec", "./sfu/feedback", "./sfu/jsep", "./sfu/signal", "./sfu/vad",
			"./sfu/internal/allocator", "./sfu/internal/pacer", "./sfu/internal/red", "./sfu/internal/svc",
		},
		// make soak has parts for these. The simulations would take hours under the detector.
		tooLong: []string{"./cluster/internal/replica", "./test/rest"},
		// These fill a limit with megabytes, which is slow under the detector. The unit suite runs them.
		heavy: "TestRoomsAreBounded|TestSlowPage|TestWebhooksBeyondTheOutboxAreSentFromTheLog|TestStrangerBodies|TestBodyLimit|TestOggSkipsDamage|TestBombs|TestBombIsDropped",
		// Workspaces take no -modfile. Tests that run the go command themselves need go.work again, and no cgo.
		flags: []string{"-p=3", "-parallel=4", "-race", "-modfile=race.mod", "-exec", "env GOWORK= CGO_ENABLED=0"},
		// By default every test program sleeps for a second before it exits.
		env: []string{"GOWORK=off", "CGO_ENABLED=1", "GORACE=atexit_sleep_ms=0"},
	},
	"interop": {
		what: "against real BEAM nodes", tags: "interop", timeout: "20m", fresh: true, rootOnly: "^TestNetSplit",
		quick: "TestInteropPing|TestCreateRoom|TestServices|TestMonitorsAndLinks|TestSameAsOTP",
		takes: [3]time.Duration{4 * time.Minute, 20 * time.Second, 4 * time.Minute},
		// The packages that wait longest begin first.
		packages: []string{"./test/interop", "./node/...", "./examples/...", "./beam", "./epmd/...", "./internal/cli", "./internal/testkit"},
		flags:    []string{"-p=3"},
	},
	"epmdsuite": {
		what: "OTP's own epmd_SUITE", tags: "interop", timeout: "12m", fresh: true, beside: true,
		takes:    [3]time.Duration{5 * time.Minute, 0, 5 * time.Minute},
		packages: []string{"./test/epmdsuite"},
	},
	"e2e": {
		what: "the demo and the manual's recipes", tags: "e2e", timeout: "20m", fresh: true, beside: true, netns: true,
		quick:    "TestDemo|TestDocsDevelopmentMode|TestDocsJoinABEAM",
		takes:    [3]time.Duration{2 * time.Minute, 15 * time.Second, 2 * time.Minute},
		packages: []string{"./test/e2e"},
	},
	"compat": {
		what: "what earlier versions offered, and what backends conclude", tags: "e2e", timeout: "15m", fresh: true,
		takes:    [3]time.Duration{2 * time.Minute},
		packages: []string{"./test/compat"},
	},
	"clients": {
		what: "the client programs of earlier versions, in Chromium", tags: "e2e", timeout: "10m", fresh: true,
		packages: []string{"./test/browser"}, only: "TestReleasedPrograms",
	},
	"browser": {
		what: "the client SDKs in Chromium and Firefox", tags: "e2e", timeout: "45m", fresh: true, alone: true, rootOnly: "^Test(ClusterRecipe|LiveKit|MediaAddresses|Outages|OnlyPort443|RandomMeeting|RollingRestart|Spanning)",
		quick:    "TestTwoPeers|TestClientUnitTests",
		heavy:    "TestReleasedPrograms|TestSpanningDeploy", // make compat runs the first
		takes:    [3]time.Duration{10 * time.Minute, 15 * time.Second, 10 * time.Minute},
		packages: []string{"./test/browser"},
	},
	"mixed": {
		what: "clusters of Fjord and Elixir nodes in network namespaces", tags: "e2e", timeout: "30m", fresh: true, root: true, beside: true, netns: true,
		quick:    "TestBalance",
		takes:    [3]time.Duration{5 * time.Minute, 10 * time.Second, 5 * time.Minute},
		packages: []string{"./test/e2e/mixed"},
	},
	"media": {
		what: "the media plane of the binary, with Pion clients", tags: "e2e", timeout: "10m", fresh: true, alone: true, beside: true,
		quick:    "TestPaths",
		takes:    [3]time.Duration{time.Minute, 10 * time.Second, time.Minute},
		packages: []string{"./test/e2e/media"},
	},
	"components": {
		what: "cameras, files and players, with ffmpeg", tags: "e2e", timeout: "10m", fresh: true, rootOnly: "^TestFullDisk",
		quick:    "TestCameraToPlayers",
		takes:    [3]time.Duration{time.Minute, 15 * time.Second, time.Minute},
		packages: []string{"./test/e2e/components"},
	},
	"backends": {
		what: "the manual's backends, and clients generated from the OpenAPI document", tags: "e2e", timeout: "10m", fresh: true,
		takes:    [3]time.Duration{30 * time.Second, 0, 30 * time.Second},
		packages: []string{"./test/backends"},
	},
	"netns": {
		what: "clusters in network namespaces", tags: "e2e", timeout: "10m", fresh: true, root: true, beside: true, netns: true,
		quick:    "TestDocsSecondServer",
		takes:    [3]time.Duration{time.Minute, 10 * time.Second, time.Minute},
		packages: []string{"./internal/testkit", "./test/e2e/netns", "./test/bench/fleet"},
	},
	"rest": { // also among the unit tests, in the short form
		what: "many requests, bad requests and many listeners at the REST interface", timeout: "10m", fresh: true, alone: true,
		takes:    [3]time.Duration{time.Minute, 0, time.Minute},
		packages: []string{"./test/rest"},
	},
	"image": {
		what: "the image and the compose files on a Docker engine", tags: "e2e", timeout: "10m", fresh: true, root: true,
		quick:    "TestImage",
		takes:    [3]time.Duration{2 * time.Minute, time.Minute, time.Minute},
		packages: []string{"./test/e2e/image"},
	},
	"deploy": {
		what: "the Helm chart, the alerts and the Grafana dashboard", timeout: "10m", fresh: true, module: "deploy",
		takes:    [3]time.Duration{20 * time.Second, 0, 20 * time.Second}, // 5 minutes more to compile Helm and Prometheus once
		packages: []string{"./..."}, env: []string{"GOWORK=off"},
	},
	"kubernetes": {
		what: "the chart's pods in network namespaces", tags: "e2e", timeout: "10m", fresh: true, root: true, netns: true,
		heavy:    "TestAPIServer",
		takes:    [3]time.Duration{30 * time.Second, 0, 30 * time.Second},
		packages: []string{"./test/e2e/kubernetes"},
	},
	"release": {
		what: "a release: the package in a fresh Debian system, the image", tags: "e2e", timeout: "20m", fresh: true, root: true,
		takes:    [3]time.Duration{2 * time.Minute, 0, 2 * time.Minute},
		packages: []string{"./test/e2e/release"},
	},
}

// soakTimeout is that of each package in the long forms, against four releases.
const soakTimeout = "150m"

// soak says whether the long forms were asked for.
func soak() bool { return os.Getenv("FJORD_SOAK") == "1" }

// inCI says whether this is a run of .ci/run, in which no result may come from go test's cache.
func inCI() bool { return os.Getenv("CI") == "true" }

// buildEnv has the Makefile's build settings, so that neither go test nor a test that calls
// the go command compiles a package again.
func buildEnv() []string {
	return []string{"CGO_ENABLED=0", "GOFLAGS=" + strings.TrimSpace(os.Getenv("GOFLAGS")+" -trimpath")}
}

// seedEnv fixes the seed of rapid's property tests, as package seed does for the other tests.
// In the long forms rapid draws a seed, and prints it when a test fails.
func seedEnv() []string {
	if soak() {
		return nil
	}
	return []string{"RAPID_SEED=" + cmp.Or(os.Getenv("FJORD_SEED"), "1")}
}

// waits says whether the suite runs beside others. Without root it cannot have the network
// namespace that it needs for that.
func (s suite) waits() bool {
	return s.beside && (!s.netns || os.Geteuid() == 0)
}

// estimate is how long the part keeps others waiting on two quiet cores.
func (s suite) estimate(p part) time.Duration {
	if s.waits() {
		return 0
	}
	return s.takes[p]
}

// command is the call of go test.
func (s suite) command(p part) (*exec.Cmd, error) {
	sel, err := s.selected(".", p, os.Geteuid() == 0)
	if err != nil {
		return nil, err
	}
	timeout := s.timeout
	if soak() {
		timeout = soakTimeout
	}
	// make lint has go vet check all code, once.
	args := []string{"test", "-json", "-vet=off", "-tags", strings.Trim("nomsgpack,"+s.tags, ","), "-timeout", timeout}
	if s.fresh || inCI() {
		args = append(args, "-count=1")
	}
	if s.fresh {
		// These tests wait more than they compute, so more may run than there are cores.
		args = append(args, "-parallel=8")
	}
	if s.netns && os.Geteuid() == 0 {
		wrapper, err := filepath.Abs("scripts/in-netns.sh")
		if err != nil {
			return nil, err
		}
		args = append(args, "-exec", "'"+wrapper+"'")
	}
	if s.heavy != "" && !soak() {
		args = append(args, "-skip", "^("+s.heavy+")$")
	}
	if sel.names != nil {
		args = append(args, "-run", "^("+strings.Join(sel.names, "|")+")$")
	}
	cmd := exec.Command("go", slices.Concat(args, s.flags, sel.packages)...)
	cmd.Dir = s.module
	cmd.Env = slices.Concat(seedEnv(), os.Environ(), buildEnv(), s.env)
	cmd.Stderr = os.Stderr
	return cmd, nil
}
