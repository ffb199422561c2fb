//go:build e2e

// Package backends tests Fjord as backends use it: the programs of docs/guides/backends.md, clients that
// are generated from the OpenAPI document, and that document against a running node.
package backends

import (
	"maps"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/sfupeer"
)

const (
	limit      = 30 * time.Second
	buildLimit = 3 * time.Minute // compilers and generators, with empty caches
)

func startNode(t *testing.T, more map[string]string) *testkit.Fjord {
	t.Helper()
	env := map[string]string{"FJ_JOIN_KEY": testkit.JoinKey, "FJ_COMPONENTS_USED": "hls", "FJ_RESOURCES_BASE_PATH": t.TempDir()}
	maps.Copy(env, more)
	return testkit.StartFjord(t, testkit.FjordOptions{Env: env}).WaitUp(t)
}

// project is a backend's folder, with the packages and tools that make deps has installed.
type project struct {
	t      *testing.T
	folder string
	env    []string
}

func newProject(t *testing.T, node *testkit.Fjord) *project {
	t.Helper()
	p := &project{t: t, folder: t.TempDir()}
	tools, modules := testkit.NeedInstalled(t, "tools/oapi-codegen-2.9.0"), testkit.NeedInstalled(t, "backends/node_modules")
	if err := os.CopyFS(p.folder, os.DirFS("testdata")); err != nil {
		t.Fatal(err)
	}
	if err := os.Symlink(modules, filepath.Join(p.folder, "node_modules")); err != nil {
		t.Fatal(err)
	}
	p.write("package.json", `{"type":"module"}`)
	p.env = append(testkit.Terminal{}.WithGo(t).Env, "PATH="+tools+":"+os.Getenv("PATH"), "GOWORK=off", "CGO_ENABLED=0",
		"npm_config_offline=true", "npm_config_update_notifier=false",
		"FJORD_URL="+node.API, "FJ_JOIN_KEY="+testkit.JoinKey, "FJ_SERVER_API_TOKEN="+testkit.Token)
	return p
}

func (p *project) write(name, text string) {
	p.t.Helper()
	path := filepath.Join(p.folder, name)
	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		p.t.Fatal(err)
	}
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		p.t.Fatal(err)
	}
}

func (p *project) start(script string) *testkit.Process {
	p.t.Helper()
	return testkit.Start(p.t, testkit.Command{Name: script, Path: "sh", Args: []string{"-ec", script}, Dir: p.folder, Env: p.env, Group: true})
}

// run returns the output of a script that must succeed.
func (p *project) run(script string) string {
	p.t.Helper()
	process := p.start(script)
	if code := process.WaitExit(p.t, buildLimit); code != 0 {
		p.t.Fatalf("%s: exit code %d", script, code)
	}
	return process.Log()
}

// firstMatch waits for a line that has a prefix, and returns the rest of it.
func firstMatch(t *testing.T, p *testkit.Process, prefix string) (rest string) {
	t.Helper()
	testkit.Within(t, limit, p.Name+" prints "+prefix, func() bool {
		_, after, _ := strings.Cut(p.Log(), prefix)
		var complete bool
		if rest, _, complete = strings.Cut(after, "\n"); !complete && p.Exited() {
			t.Fatalf("%s has ended", p.Name)
		}
		return complete
	})
	return rest
}

func connect(t *testing.T, node *testkit.Fjord, token string) {
	t.Helper()
	client, err := sfupeer.Enter(node.API, token, sfupeer.Options{}, nil)
	if err != nil {
		t.Fatalf("join with %q: %v", token, err)
	}
	t.Cleanup(client.Leave)
}
