package spanlab

import (
	"os"
	"path/filepath"

	"github.com/fjord-media/fjord/internal/testkit"
)

// MixPackage copies the Mix package to the same path in a new git repository, and returns its root.
func (c *Cluster) MixPackage() string {
	c.t.Helper()
	testkit.NeedTools(c.t, "mix", "git")
	root := c.t.TempDir()
	c.Clients.Run("sh", "-ec", `tar -C "$0" --exclude=_build -c client/elixir | tar -C "$1" --no-same-owner -x; cd "$1"
		git init -q; git add .; git -c user.name=test -c user.email=test@localhost commit -qm package`, testkit.Root(c.t), root)
	return root
}

// Mix runs mix as a node on the clients' machine. FJORD_NODES names only the first node.
func (c *Cluster) Mix(dir string, args ...string) *testkit.Process {
	c.t.Helper()
	return testkit.Start(c.t, testkit.Command{
		Name: "mix", Path: "elixir", Host: c.Clients, Dir: dir, Env: []string{"FJORD_NODES=" + c.Nodes[0].Name},
		Args: append([]string{"--name", "app@" + c.Clients.Addr(), "--cookie", "lab", "-S", "mix"}, args...),
	})
}

// RunMixProject runs a script in a new project that depends on the package by a git URL.
func (c *Cluster) RunMixProject(script string) *testkit.Process {
	c.t.Helper()
	dir := c.t.TempDir()
	script, err := filepath.Abs(script)
	if err == nil {
		err = os.WriteFile(filepath.Join(dir, "mix.exs"), []byte(`defmodule Shop.MixProject do
			use Mix.Project
			def project, do: [app: :shop, version: "1.0.0", deps: [{:fjord, git: "file://`+c.MixPackage()+`", sparse: "client/elixir"}]]
		end`), 0o600)
	}
	if err != nil {
		c.t.Fatal(err)
	}
	return c.Mix(dir, "do", "deps.get,", "run", script)
}
