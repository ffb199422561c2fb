package main

import (
	"bufio"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"os/exec"
	"slices"
	"strings"
	"time"

	"github.com/fjord-media/fjord/internal/run"
)

// suite is one call of go test.
type suite struct {
	what     string           // in a few words, for the reader of the output
	quick    string           // names of the tests of its short pass, divided by |
	takes    [3]time.Duration // on two quiet cores: the whole, the short pass, the rest
	tags     string           // build tags beside nomsgpack
	packages []string         // patterns
	module   string           // folder of a module of its own, in which they are; "": the root
	timeout  string           // of each package
	root     bool             // makes namespaces or containers
	rootOnly string           // pattern of its tests that do; the others run for every user
	beside   bool             // mostly waits: runs beside the suites that follow it
	patient  bool             // mostly waits in the long forms: runs beside others then
	alone    bool             // has the machine for itself in the long forms
	flags    []string         // further ones of go test
	env      []string         // further variables
	fresh    bool             // runs programs that go test's cache does not know of
}

// suites is the table of all suites by name.
var suites = map[string]suite{
	"unit": {
		what: "unit tests", timeout: "5m",
		takes: [3]time.Duration{150 * time.Second, 150 * time.Second},
		// Many tests wait, so more packages than cores run; those that wait longest begin first.
		flags:    []string{"-p=4", "-parallel=8"},
		packages: []string{"./sfu", "./test/rest", "./..."},
	},
	"race": { // scripts/race.sh prepares race.mod
		what: "unit tests under the race detector", packages: []string{"./..."}, timeout: "10m",
		takes: [3]time.Duration{8 * time.Minute},
		// Workspaces take no -modfile. Tests that run the go command themselves need go.work again.
		flags: []string{"-race", "-modfile=race.mod", "-exec", "env GOWORK="}, env: []string{"GOWORK=off"},
	},
	"interop": {
		what: "against real BEAM nodes", tags: "interop", timeout: "10m", fresh: true, patient: true, rootOnly: "^TestNetSplit",
		quick:    "TestInteropPing|TestCreateRoom|TestServices|TestMonitorsAndLinks|TestSameAsOTP",
		takes:    [3]time.Duration{4 * time.Minute, 20 * time.Second, 4 * time.Minute},
		packages: []string{"./node/...", "./epmd/...", "./internal/cli", "./examples/...", "./internal/testkit", "./test/interop"},
	},
	"epmdsuite": {
		what: "OTP's own epmd_SUITE", tags: "interop", timeout: "12m", fresh: true, beside: true,
		takes:    [3]time.Duration{5 * time.Minute, 0, 5 * time.Minute},
		packages: []string{"./test/epmdsuite"},
	},
	"e2e": {
		what: "the demo and the manual's recipes", tags: "e2e", timeout: "10m", fresh: true,
		quick:    "TestDemo|TestDocsDevelopmentMode|TestDocsJoinABEAM",
		takes:    [3]time.Duration{2 * time.Minute, 15 * time.Second, 2 * time.Minute},
		packages: []string{"./test/e2e"},
	},
	"compat": {
		what: "what earlier versions offered", tags: "e2e", timeout: "5m", fresh: true,
		packages: []string{"./test/compat"},
	},
	"browser": {
		what: "the client SDKs in Chromium and Firefox", tags: "e2e", timeout: "45m", fresh: true, alone: true, rootOnly: "^Test(Outages|Spanning)",
		quick:    "TestTwoPeers",
		takes:    [3]time.Duration{21 * time.Minute, 15 * time.Second, 21 * time.Minute},
		packages: []string{"./test/browser"},
	},
	"mixed": {
		what: "clusters of Fjord and Elixir nodes in network namespaces", tags: "e2e", timeout: "20m", fresh: true, root: true,
		quick:    "TestBalance",
		takes:    [3]time.Duration{5 * time.Minute, 10 * time.Second, 5 * time.Minute},
		packages: []string{"./test/e2e/mixed"},
	},
	"media": {
		what: "the media plane of the binary, with Pion clients", tags: "e2e", timeout: "10m", fresh: true, alone: true,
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
	"netns": {
		what: "clusters in network namespaces", tags: "e2e", timeout: "10m", fresh: true, root: true,
		quick:    "TestDocsSecondServer",
		takes:    [3]time.Duration{time.Minute, 10 * time.Second, time.Minute},
		packages: []string{"./internal/testkit", "./test/e2e/netns"},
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
		takes:    [3]time.Duration{5 * time.Minute, 0, 5 * time.Minute}, // to compile Helm and Prometheus
		packages: []string{"./..."}, env: []string{"CGO_ENABLED=0", "GOWORK=off", "GOFLAGS=-trimpath"},
	},
	"release": {
		what: "a release: the package in a fresh Debian system, the image", tags: "e2e", timeout: "20m", fresh: true, root: true,
		takes:    [3]time.Duration{2 * time.Minute, 0, 2 * time.Minute},
		packages: []string{"./test/e2e/release"},
	},
}

// soakTimeout is that of each package in the long forms, against four releases.
const soakTimeout = "75m"

// soak says whether the long forms were asked for.
func soak() bool { return os.Getenv("FJORD_SOAK") == "1" }

// waits says whether the suite runs beside others.
func (s suite) waits() bool { return s.beside || s.patient && soak() }

// running is a started suite.
type running struct {
	name  string
	suite suite
	part  part
	cmd   *exec.Cmd
	json  io.ReadCloser
	began time.Time
	ended time.Time // zero: not known
	err   error     // it could not be started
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
	env := s.env
	if env == nil {
		// As make build: what it has compiled is not compiled again.
		args, env = append(args, "-trimpath"), []string{"CGO_ENABLED=0"}
	}
	if s.fresh {
		// These tests wait more than they compute, so more may run than there are cores.
		args = append(args, "-count=1", "-parallel=8")
	}
	if sel.names != nil {
		args = append(args, "-run", "^("+strings.Join(sel.names, "|")+")$")
	}
	cmd := exec.Command("go", slices.Concat(args, s.flags, sel.packages)...)
	cmd.Dir = s.module
	cmd.Env = append(os.Environ(), env...)
	cmd.Stderr = os.Stderr
	return cmd, nil
}

// start runs go test. Its events go through a file for a suite that runs
// beside others (nobody reads them until later), else through a pipe.
func start(name string, s suite, p part) *running {
	r := &running{name: name, suite: s, part: p, began: time.Now()}
	if r.cmd, r.err = s.command(p); r.err != nil {
		return r
	}
	if !s.waits() {
		r.json, r.err = r.cmd.StdoutPipe()
	} else {
		r.json, r.err = r.toFile()
	}
	if r.err == nil {
		r.err = r.cmd.Start()
	}
	return r
}

// events are go test's, until it ends. They are read in the background, so that
// the report can tell what goes on while nothing arrives.
func (r *running) events() <-chan event {
	c := make(chan event)
	run.NewGroup(context.Background(), "suites", nil).Go("read "+r.name, func(context.Context) error {
		defer close(c)
		for lines := bufio.NewReader(r.json); ; {
			text, err := lines.ReadBytes('\n')
			var e event
			if len(text) > 0 && json.Unmarshal(text, &e) == nil {
				c <- e
			}
			if err != nil {
				return nil // the end of go test says whether that was right
			}
		}
	})
	return c
}

func (r *running) toFile() (io.ReadCloser, error) {
	f, err := os.CreateTemp("", "fjord-suite-*.json")
	if err != nil {
		return nil, err
	}
	r.cmd.Stdout = f
	return &waitedFile{name: f.Name(), run: r}, nil
}

// waitedFile reads a file once the command that writes it has ended.
type waitedFile struct {
	name string
	run  *running
	f    *os.File
}

func (w *waitedFile) Read(p []byte) (int, error) {
	if w.f == nil {
		w.run.err = w.run.cmd.Wait()
		f, err := os.Open(w.name)
		if err != nil {
			return 0, fmt.Errorf("read the output of %s: %w", w.run.name, err)
		}
		w.f = f
		if info, err := f.Stat(); err == nil {
			w.run.ended = info.ModTime() // of the last line
		}
	}
	return w.f.Read(p)
}

func (w *waitedFile) Close() error {
	if w.f != nil {
		_ = w.f.Close()
	}
	return os.Remove(w.name)
}

// wait returns how go test ended.
func (r *running) wait() error {
	if r.cmd.ProcessState != nil || r.err != nil {
		return r.err
	}
	err := r.cmd.Wait()
	r.ended = time.Now()
	return err
}

// took is how long the suite ran.
func (r *running) took() time.Duration {
	if r.ended.IsZero() {
		return time.Since(r.began)
	}
	return r.ended.Sub(r.began)
}
