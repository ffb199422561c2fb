//go:build e2e

package compat_test

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"image"
	"image/png"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/compat"
	"github.com/fjord-media/fjord/internal/testkit/compat/goapi"
	"github.com/fjord-media/fjord/node"
)

const lists = "testdata"

var pin = flag.Bool("pin", false, "add what is new in this checkout to the lists")

// report makes a test of each result.
func report(t *testing.T, results []compat.Result) {
	t.Helper()
	if len(results) == 0 {
		t.Error("nothing was checked")
	}
	for _, r := range results {
		t.Run(r.Name, func(t *testing.T) {
			if r.Broken != "" {
				t.Error(r.Broken)
			}
		})
	}
}

func read(t *testing.T, name string) []string {
	t.Helper()
	lines, err := compat.Read(lists, name)
	if err != nil {
		t.Fatal(err)
	}
	return lines
}

// TestGoNames compiles the list of each package of the library against this checkout.
func TestGoNames(t *testing.T) {
	folder := filepath.Join(lists, "go")
	files, err := goapi.Files(folder)
	if err != nil || len(files) == 0 {
		t.Fatalf("no lists of Go names: %v", err)
	}

	imports, err := goapi.Imports(files)
	if err != nil {
		t.Fatal(err)
	}
	m, err := goapi.Load(testkit.Root(t), "nomsgpack", append(imports, "./beam", "./epmd", "./node/...")...)
	if err != nil {
		t.Fatal(err)
	}

	for _, file := range files {
		t.Run(strings.TrimSuffix(filepath.Base(file), ".go.txt"), func(t *testing.T) {
			_, names, changes, err := m.Check(file)
			if err != nil || names == 0 {
				t.Fatalf("%d names checked: %v", names, err)
			}
			for _, c := range changes {
				t.Error(c)
			}
		})
	}

	// The new lists replace the old ones, and so would hide a name that is gone.
	if *pin && !t.Failed() {
		if err := m.Write(folder); err != nil {
			t.Fatal(err)
		}
	}
}

// scene is what commands, requests and calls of the lists are about: the nodes p1
// and p2 of a cluster, of which p2 looks for a third in vain, a node by itself, and
// a port mapper that may be ended.
type scene struct {
	run             compat.Program
	p1, p2, single  *testkit.Fjord
	metrics         []string // addresses
	epmdPort, spare string
}

func newScene(t *testing.T) *scene {
	t.Helper()
	dir := t.TempDir()
	testkit.WriteCertificate(t, filepath.Join(dir, "cert.pem"), filepath.Join(dir, "key.pem"), 1)
	var logo strings.Builder
	if err := png.Encode(&logo, image.NewGray(image.Rect(0, 0, 32, 32))); err != nil {
		t.Fatal(err)
	}
	for name, text := range map[string]string{
		"secret": strings.Repeat("0123456789", 7), "webhook-secret": "whsec_" + strings.Repeat("0123", 10), "address": "127.0.0.1",
		"livekit-keys": "key: a-secret-of-livekit-tokens-for-tests-only", "logo.png": logo.String(),
	} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	ports := testkit.FreePorts(t, 6)
	port := func(i int) string { return strconv.Itoa(ports[i]) }
	s := &scene{epmdPort: port(0), spare: port(1)}
	cluster := testkit.Cluster{EPMDPort: ports[0], Env: map[string]string{
		"ERL_EPMD_PORT": s.epmdPort, "FJ_DIST_ENABLED": "true", "FJ_DIST_EPMD": "embedded",
	}}
	s.p1 = cluster.Node(t, "p1@localhost", "FJ_PORT", port(2), "FJ_METRICS_PORT", port(3), "FJ_DIST_NODES", "p2@localhost").WaitUp(t)
	s.p2 = cluster.Node(t, "p2@localhost", "FJ_METRICS_PORT", port(4), "FJ_DIST_NODES", "p1@localhost p3@localhost")
	s.single = testkit.StartFjord(t, testkit.FjordOptions{Env: map[string]string{"FJ_RESOURCES_BASE_PATH": dir}})
	testkit.Start(t, testkit.Command{
		Name: "epmd", Path: testkit.Binary(t), Args: []string{"epmd", "-address", "127.0.0.1", "-port", s.spare, "-relaxed_command_check"},
	})
	testkit.WaitMesh(t, 10*time.Second, s.p1, s.p2)
	s.single.WaitUp(t)
	testkit.Within(t, time.Second, "the spare port mapper listens", func() bool { return testkit.PortOpen(nil, "127.0.0.1:"+s.spare) })
	s.metrics = []string{port(3), port(4)}
	s.run = program(testkit.Binary(t), dir, "ERL_EPMD_PORT="+s.epmdPort, "FJ_PORT="+port(2), "FJ_SERVER_API_TOKEN="+testkit.Token)
	return s
}

// program runs the binary; in its variables and arguments $TMP is a folder with a
// certificate, its key, and a secret.
func program(binary, dir string, base ...string) compat.Program {
	return func(env []string, args ...string) (string, int) {
		ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
		defer cancel()
		fill := func(words []string) (filled []string) {
			for _, word := range words {
				filled = append(filled, strings.ReplaceAll(word, "$TMP", dir))
			}
			return filled
		}
		cmd := exec.CommandContext(ctx, binary, fill(args)...)
		cmd.Dir = dir
		cmd.Env = append([]string{"PATH=" + os.Getenv("PATH"), "HOME=" + dir}, fill(env)...)
		if env == nil {
			cmd.Env = append(cmd.Env, base...)
		}
		output, err := cmd.CombinedOutput()
		var exit *exec.ExitError
		if err != nil && !errors.As(err, &exit) {
			return err.Error(), -1
		}
		return string(output), cmd.ProcessState.ExitCode()
	}
}

// scrapes reads the metrics of both nodes of the cluster while each node has heard
// of the third and one of them has a room with a peer.
func (s *scene) scrapes(t *testing.T) (texts []string) {
	t.Helper()
	room := s.p1.MustPostRoom(t, "")
	for _, f := range []*testkit.Fjord{s.p1, s.p2} {
		if _, _, err := f.Do(http.MethodPost, "/room/"+room.ID+"/peer", `{"type":"webrtc","options":{}}`); err != nil {
			t.Fatal(err)
		}
	}
	testkit.Within(t, 10*time.Second, "the third node is known to be down", func() bool {
		texts = nil
		for _, port := range s.metrics {
			texts = append(texts, scrape(t, port))
		}
		return strings.Contains(strings.Join(texts, ""), `peer="p3@localhost",reason=`)
	})
	return texts
}

func scrape(t *testing.T, port string) string {
	t.Helper()
	answer, err := http.Get(fmt.Sprintf("http://127.0.0.1:%s/metrics", port))
	if err != nil {
		t.Fatal(err)
	}
	defer answer.Body.Close()
	text, err := io.ReadAll(answer.Body)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// caller is another Erlang node.
func (s *scene) caller(t *testing.T) *node.Node {
	t.Helper()
	port, err := strconv.Atoi(s.epmdPort)
	if err != nil {
		t.Fatal(err)
	}
	n, err := node.Start(t.Context(), node.Options{
		Name: "caller@localhost", Cookie: "fishjam_cookie", Hidden: true, ListenIP: "127.0.0.1",
		EPMD: node.EPMDEmbedded, EPMDPort: port, EPMDAddress: "127.0.0.1",
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		ctx, cancel := context.WithTimeout(context.Background(), 5*time.Second)
		defer cancel()
		if err := n.Stop(ctx); err != nil {
			t.Error(err)
		}
	})
	return n
}

// TestProgram holds the built binary against the lists.
func TestProgram(t *testing.T) {
	s := newScene(t)
	t.Run("variables", func(t *testing.T) { report(t, compat.CheckVariables(s.run, read(t, "variables.txt"))) })
	t.Run("commands", func(t *testing.T) { report(t, compat.CheckCommands(s.run, s.spare, read(t, "commands.txt"))) })
	t.Run("calls", func(t *testing.T) { report(t, compat.CheckCalls(s.run, read(t, "calls.txt"))) })
	answers := s.routes(t)
	t.Run("answers", func(t *testing.T) { report(t, compat.CheckAnswers(read(t, "answers.txt"), answers)) })
	scrapes := s.scrapes(t)
	t.Run("metrics", func(t *testing.T) { report(t, compat.CheckMetrics(read(t, "metrics.txt"), compat.Metrics(scrapes...))) })
	caller := s.caller(t)
	t.Run("functions", func(t *testing.T) {
		results, err := compat.CheckFunctions(t.Context(), caller, "p1@localhost", read(t, "functions.txt"))
		if err != nil {
			t.Fatal(err)
		}
		report(t, results)
	})
	t.Run("pinnable functions", func(t *testing.T) { checkPinnable(t, caller) })
	if *pin {
		s.pin(t, caller, answers, scrapes)
	}
}

// routes checks them on the node that is by itself, where every room is, and
// returns the names in the answers. A node of the cluster has more to tell of it.
func (s *scene) routes(t *testing.T) (answers []string) {
	t.Helper()
	t.Run("routes", func(t *testing.T) {
		var results []compat.Result
		results, answers = compat.CheckRoutes(t.Context(), s.single.API, testkit.Token, read(t, "routes.txt"))
		report(t, results)
	})
	_, more := compat.CheckRoutes(t.Context(), s.p2.API, testkit.Token, []string{"200 GET /cluster", "200 GET /health"})
	answers = append(answers, more...)
	slices.Sort(answers)
	return slices.Compact(answers)
}

// sources are the folders whose strings name what other nodes can call.
func sources(t *testing.T) (folders []string) {
	t.Helper()
	for _, folder := range []string{"client/elixir/priv", "cluster", "cluster/internal/erlangapi", "cluster/internal/fishjam", "node", "node/global", "node/pg", "node/pubsub"} {
		folders = append(folders, filepath.Join(testkit.Root(t), filepath.FromSlash(folder)))
	}
	return folders
}

// checkPinnable fails if the search of make compat-pin misses a function that is pinned or documented.
func checkPinnable(t *testing.T, caller *node.Node) {
	found, err := compat.Functions(t.Context(), caller, "p1@localhost", sources(t)...)
	if err != nil {
		t.Fatal(err)
	}
	page, err := os.ReadFile(filepath.Join(testkit.Root(t), "docs", "reference", "elixir-api.md"))
	if err != nil {
		t.Fatal(err)
	}
	documented := regexp.MustCompile("(?m)^\\| `Fjord\\.(\\w+)\\((.*?)\\)`").FindAllStringSubmatch(string(page), -1)
	if len(documented) == 0 {
		t.Error("docs/reference/elixir-api.md lists no function of the module Fjord")
	}
	want := append(read(t, "functions.txt"), "Elixir.Fjord:mute_track/4") // one of the derived functions
	for _, m := range documented {
		want = append(want, fmt.Sprintf("Elixir.Fjord:%s/%d", m[1], len(strings.Fields(m[2]))))
	}
	for _, name := range want {
		if !slices.Contains(found, name) {
			t.Errorf("make compat-pin would not find %s", name)
		}
	}
}

// pin writes what is new.
func (s *scene) pin(t *testing.T, caller *node.Node, answers, scrapes []string) {
	t.Helper()
	r := compat.Running{
		Program: s.run, API: s.p1.API, Token: testkit.Token, Answers: answers, Scrapes: scrapes,
		Node: caller, Peer: "p1@localhost", Sources: sources(t),
	}
	all, err := r.Lists(t.Context(), lists)
	if err == nil {
		err = compat.Extend(lists, all)
	}
	if err != nil {
		t.Fatal(err)
	}
	for _, what := range r.Unfinished {
		t.Error("the lists are written, but not complete: " + what)
	}
}

// TestSocketMessages holds what travels on the websockets against the lists.
func TestSocketMessages(t *testing.T) {
	today, err := compat.Messages()
	if err != nil {
		t.Fatal(err)
	}
	report(t, compat.CheckMessages(read(t, "messages.txt"), today))
}
