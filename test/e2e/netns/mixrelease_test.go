//go:build e2e

package netns

import (
	"crypto/rand"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/testkit"
)

// Two nodes of a release that follows the manual call the README's cluster, and each other.
func TestMixRelease(t *testing.T) {
	t.Parallel()
	const page, limit = "docs/cluster/elixir.md", 3 * time.Minute
	testkit.NeedTools(t, "mix")
	lab, secret, project := testkit.NewLab(t), rand.Text()+rand.Text(), t.TempDir()
	for _, address := range []string{"192.0.2.1/24", "192.0.2.2/24"} {
		presetServer{lab.AddHost(address), t.TempDir()}.start(t, clusterOf("192.0.2.1,192.0.2.2", secret, "FJ_DIST_HIDDEN_FROM_BEAM", "true")...).WaitUp(t)
	}
	local := strings.NewReplacer("/etc/fjord-cluster", filepath.Join(t.TempDir(), "fjord-cluster"))
	commands := testkit.Doc(t, "docs/cluster/elixir.md", "Build a release", 7)
	testkit.Terminal{Env: []string{"FJ_CLUSTER_SECRET=" + secret}}.Run(t, local.Replace(commands[0]))
	for name, text := range map[string]string{
		"rel/env.sh.eex":     local.Replace(testkit.Block(t, page, "Build a release", "sh")),
		"config/config.exs":  "import Config",
		"config/runtime.exs": "import Config\n" + testkit.Block(t, page, "Build a release", "elixir"),
		"lib/app.ex": `defmodule MyApp do
			def start(_, _), do: Supervisor.start_link([` + testkit.Block(t, "docs/cluster/phoenix.md", "Start the package", "elixir") + `], strategy: :one_for_one)
		end`,
		"mix.exs": `defmodule MyApp.MixProject do
			use Mix.Project
			def project, do: [app: :my_app, version: "1.0.0", deps: [{:fjord, path: "` + filepath.Join(testkit.Root(t), "client", "elixir") + `"}]]
			def application, do: [mod: {MyApp, []}]
		end`,
	} {
		path := filepath.Join(project, name)
		if err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o700), os.WriteFile(path, []byte(text), 0o600)); err != nil {
			t.Fatal(err)
		}
	}
	run := func(at testkit.Terminal, command, want string) {
		t.Helper()
		if p := at.Type(t, command); p.WaitExit(t, limit) != 0 || !strings.Contains(p.Log(), want) {
			t.Fatalf("%s does not print %s: %s", command, want, p.Log())
		}
	}
	run(testkit.Terminal{Dir: project}, commands[5], "Release created")

	release := filepath.Join(project, "_build", "prod", "rel", "my_app")
	var app testkit.Terminal
	for _, address := range []string{"192.0.2.5/24", "192.0.2.6/24"} {
		app = testkit.Terminal{Host: lab.AddHost(address), Dir: release}
		app.Type(t, "bin/my_app start").WaitLog(t, limit, "Fjord node fjord@192.0.2.2 responds")
	}
	app.Dir = "/"
	run(app, release+"/"+commands[6], "{:ok,")
	run(app, release+`/bin/my_app rpc 'true = Node.connect(:"my_app@192.0.2.5"); IO.inspect(Node.list())'`, `[:"my_app@192.0.2.5"]`)
}
